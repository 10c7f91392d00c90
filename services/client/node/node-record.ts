import { empty } from "#core/schema";
import { KEEPS_LOGS, Node } from "#core/model";
import type { Fingerprint } from "#client/fingerprint";
import { type ClientConfig, connectMeta } from "./config.ts";
import type { NodeIdentity } from "./identity.ts";
import { forgottenStatus } from "./region-memory.ts";

/** The metadata of a node, separated by origin, as `client/metadata` shows it. */
export interface NodeMeta {
  readonly meta: Readonly<Record<string, string>>;
  readonly dynamic: Readonly<Record<string, string | null>>;
  readonly static: Readonly<Record<string, string>>;
}

export function nodeMeta(config: ClientConfig, identity: NodeIdentity): NodeMeta {
  const fixed = { ...connectMeta, ...config.meta };
  const merged = Object.entries({ ...fixed, ...identity.dynamicMeta }).filter(([, value]) => value !== null);
  return { meta: Object.fromEntries(merged) as Record<string, string>, dynamic: identity.dynamicMeta, static: fixed };
}

/** Creates the record with which the node registers. */
export function nodeRecord(config: ClientConfig, identity: NodeIdentity, fingerprint: Fingerprint): Node {
  const hostNetworks = config.fingerprint.hostNetworks.map((network) => [network.name, network] as const);
  return empty(Node, {
    id: identity.id,
    secretId: identity.secretId,
    datacenter: config.datacenter,
    name: config.name,
    httpAddr: config.fingerprint.advertiseAddress,
    attributes: { ...fingerprint.attributes, ...(config.garbage.keepLogsBytes > 0 && { [KEEPS_LOGS]: "true" }) },
    nodeResources: fingerprint.resources,
    reservedResources: fingerprint.reserved,
    hostNetworks: hostNetworks.length === 0 ? null : Object.fromEntries(hostNetworks),
    links: {},
    meta: nodeMeta(config, identity).meta,
    nodeClass: config.nodeClass,
    nodePool: config.nodePool,
    schedulingEligibility: "eligible",
    status: "initializing",
    events: [],
    drivers: { ...fingerprint.drivers },
    csiControllerPlugins: {},
    csiNodePlugins: {},
    hostVolumes: {},
    nodeMaxAllocs: config.nodeMaxAllocs,
  });
}

const FORGOTTEN = "unique.forgotten_allocations";

/** Adds the number of allocations that the region has forgotten, so that `node status` shows it. */
export function withForgotten(node: Node, count: number): Node {
  const { [FORGOTTEN]: _, ...attributes } = node.attributes ?? {};
  return {
    ...node,
    statusDescription: forgottenStatus(count),
    attributes: count === 0 ? attributes : { ...attributes, [FORGOTTEN]: String(count) },
  };
}
