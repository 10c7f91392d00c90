import type { Node } from "#core/model";

/** The description that a Consul agent gives of itself. */
export interface ConsulFacts {
  readonly nodeName: string;
  readonly hasAcls: boolean;
  /** Whether the mesh allows calls that no intention matches. */
  readonly defaultAllow?: boolean;
  /** The attributes for the node, without their prefix: `version`, `datacenter` and so on. */
  readonly attributes: Readonly<Record<string, string>>;
}

export function consulAttribute(cluster: string, name: string): string {
  return cluster === "default" ? `consul.${name}` : `consul.${cluster}.${name}`;
}

/** Replaces the attributes of a node that describe its Consul clusters. */
export function withConsulFacts(node: Node, clusters: ReadonlyMap<string, ConsulFacts>): Node {
  const attributes = Object.entries(node.attributes ?? {}).filter(([name]) => !/^(?:unique\.)?consul\./.test(name));
  for (const [cluster, facts] of clusters) {
    attributes.push([`unique.${consulAttribute(cluster, "name")}`, facts.nodeName]);
    for (const [name, value] of Object.entries(facts.attributes))
      attributes.push([consulAttribute(cluster, name), value]);
  }
  return { ...node, attributes: Object.fromEntries(attributes) };
}
