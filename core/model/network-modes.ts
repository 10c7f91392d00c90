import type { NetworkResource } from "./network.ts";

/**
 * A node has an attribute for each of its network modes and host networks, whose name begins with one of these prefixes. As
 * attributes, they are part of the node's computed class.
 */
export const MODE_ATTRIBUTE = "network.mode.";
export const HOST_NETWORK_ATTRIBUTE = "network.host_network.";
/** Any other value of such an attribute is the reason why the network cannot be used. */
export const NETWORK_AVAILABLE = "available";

/** Whether the tasks of a group with this network get a network namespace of their own. */
export function isOwnNetwork({ mode }: NetworkResource): boolean {
  return mode !== "" && mode !== "host";
}
