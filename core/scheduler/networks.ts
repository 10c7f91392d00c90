import {
  HOST_NETWORK_ATTRIBUTE,
  isOwnNetwork,
  MODE_ATTRIBUTE,
  NETWORK_AVAILABLE,
  type NetworkResource,
  type Node,
  type Port,
} from "#core/model";
import { DEFAULT_HOST_NETWORK } from "#core/store";
import { resolveTarget } from "./constraint.ts";

/** A network mode or a host network that a group needs and a node cannot offer. */
export interface MissingNetwork {
  readonly kind: "network-mode" | "host-network";
  readonly name: string;
  /** The node's explanation. It is undefined if the node does not know the name. */
  readonly reason: string | undefined;
}

/** Returns the name of a port's host network, which may depend on the node, as in `${meta.network}`. */
export function hostNetworkOn(node: Node, written: Port["hostNetwork"]): string {
  if (written === "" || written === DEFAULT_HOST_NETWORK) return DEFAULT_HOST_NETWORK;
  return resolveTarget(node, written) ?? written;
}

/** The networks that a group needs on its node. */
export class NetworkNeeds {
  /** The names as written in the job, before interpolation. */
  readonly hostNetworks: readonly string[];
  readonly #mode: string | undefined;

  constructor(network: NetworkResource | undefined) {
    const ports = [...(network?.reservedPorts ?? []), ...(network?.dynamicPorts ?? [])];
    this.hostNetworks = [...new Set(ports.map(({ hostNetwork }) => hostNetwork))];
    this.#mode = network && isOwnNetwork(network) ? network.mode : undefined;
  }

  missingOn(node: Node): MissingNetwork | undefined {
    let found = this.#mode === undefined ? undefined : missing(node, "network-mode", this.#mode);
    for (const written of this.hostNetworks) {
      if (found) break;
      const name = hostNetworkOn(node, written);
      if (name !== DEFAULT_HOST_NETWORK) found = missing(node, "host-network", name);
    }
    return found;
  }

  /** Returns the text for the metrics of an evaluation, or undefined if the node has all networks. */
  refuse(node: Node): string | undefined {
    const found = this.missingOn(node);
    if (found === undefined) return undefined;
    return found.kind === "network-mode" ? "missing network" : `missing host network ${JSON.stringify(found.name)}`;
  }
}

function missing(node: Node, kind: MissingNetwork["kind"], name: string): MissingNetwork | undefined {
  const reason = node.attributes?.[(kind === "network-mode" ? MODE_ATTRIBUTE : HOST_NETWORK_ATTRIBUTE) + name];
  return reason === NETWORK_AVAILABLE ? undefined : { kind, name, reason };
}
