import type { Node } from "./node.ts";

/** A cluster of Consul or Vault that an agent cannot use at the moment. */
export interface Outage {
  readonly system: string;
  readonly cluster: string;
  readonly sinceMs: number;
  readonly reason: string;
}

/**
 * The prefix of the node attributes that report outages. Attributes that begin with `unique.` are not part of a node's
 * computed class, so an outage does not trigger any scheduling.
 */
const PREFIX = "unique.outage.";

/** Replaces the outages that the attributes of a node report. */
export function withOutages(node: Node, outages: readonly Outage[]): Node {
  const attributes = Object.entries(node.attributes ?? {}).filter(([name]) => !name.startsWith(PREFIX));
  for (const { system, cluster, sinceMs, reason } of outages)
    attributes.push([`${PREFIX}${system}.${cluster}`, `${Math.floor(sinceMs)} ${reason}`]);
  return { ...node, attributes: Object.fromEntries(attributes) };
}

export function outagesOf({ attributes }: Node): Outage[] {
  return Object.entries(attributes ?? {}).flatMap(([name, value]) => {
    if (!name.startsWith(PREFIX)) return [];
    const [system = "", ...cluster] = name.slice(PREFIX.length).split(".");
    const [since, ...words] = value.split(" ");
    return { system, cluster: cluster.join("."), sinceMs: Number(since), reason: words.join(" ") };
  });
}
