import type { MissingNetwork } from "#core/scheduler";
import { clipped } from "./situation.ts";

export function networkMessage({ kind, name, reason }: MissingNetwork): string {
  const title = `${kind === "network-mode" ? "network mode" : "host network"} ${clipped(name)}`;
  return reason === undefined ? `${title} is missing` : `${title} does not work: ${clipped(reason)}`;
}

export function networkRemedy({ kind, name, reason }: MissingNetwork): string {
  if (kind === "host-network") {
    const block = `\`host_network ${JSON.stringify(clipped(name))}\``;
    return `${reason === undefined ? "add" : "correct"} ${block} in the configuration of the node's agent`;
  }
  if (reason !== undefined) return 'correct this on the node (see docs/networks.md), or use `mode = "host"`';
  if (name.startsWith("cni/")) return "put a CNI configuration with this name into the `cni_config_dir` of the node";
  return "use one of the modes host, bridge, none and cni/NAME";
}
