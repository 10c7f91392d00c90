/** Gives groups a network namespace of their own, and connects it with CNI plugins. See docs/networks.md. */
export { Attachment, type NetworkPlan } from "./attachment.ts";
export { formatArgs } from "./cni.ts";
export { defaultNetwork, type NetworkConfig } from "./config.ts";
export { checkHostname, hostsText, nodeDns, readResolv, resolvText } from "./name-files.ts";
export { namespacePath } from "./namespace.ts";
export { Networks } from "./networks.ts";
