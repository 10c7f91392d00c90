import type { NetworkResource } from "./network.ts";

/**
 * A node has one attribute for each of its network modes and host networks, which makes them part of its computed
 * class. The names of these attributes begin with the following prefixes.
 */
export const MODE_ATTRIBUTE = "network.mode.";
export const HOST_NETWORK_ATTRIBUTE = "network.host_network.";
/** The value of such an attribute if the network can be used. Any other value says why it cannot. */
export const NETWORK_AVAILABLE = "available";

/** Whether the tasks of a group with this network get a network namespace of their own. */
export function isOwnNetwork({ mode }: NetworkResource): boolean {
  return mode !== "" && mode !== "host";
}
