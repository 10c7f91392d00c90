import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import { utf8Encode } from "#core/base";
import { deviceAttributeText, deviceInstanceName, type Node, type NodeDeviceResource } from "#core/model";
import { INSTANCE_NAME_LENGTH_MAX } from "./devices.ts";

const UNIQUE = "unique.";
const HASH_LENGTH = 16;

/**
 * Returns a hash of the working drivers of a node and of everything that constraints can ask for, except what is unique
 * to the node: its addresses, the ids and health of its devices, and the attributes and metadata whose name contains
 * `unique.`. Nodes with the same class can run the same groups, so the scheduler has to check only one of them.
 *
 * A node chooses most of these facts itself. The hash is cryptographic and its input is unambiguous, because a node with
 * the class of another would get the jobs of that node, or keep them from being placed there.
 */
export function computedClassOf(node: Node): string {
  const working = sortedEntries(node.drivers).filter(([, driver]) => driver?.detected && driver.healthy);
  const facts = [
    [node.datacenter, node.nodeClass, node.nodePool],
    [node.attributes, node.meta].map((map) => sortedEntries(map).filter(([key]) => !key.includes(UNIQUE))),
    working.map(([name]) => name),
    (node.nodeResources?.devices ?? []).map(deviceFacts),
    // Such a node has fewer instances than it seems, so it must not answer for others.
    hasUnusableInstances(node) && node.id,
  ];
  const hash = sha256(utf8Encode(JSON.stringify(facts))).subarray(0, HASH_LENGTH);
  return `v1:${BigInt(`0x${bytesToHex(hash)}`)}`;
}

function sortedEntries<T>(map: Readonly<Record<string, T>> | null): [string, T][] {
  return Object.entries(map ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));
}

function deviceFacts({ vendor, type, name, instances, attributes }: NodeDeviceResource): unknown[] {
  const texts = sortedEntries(attributes).map(([key, each]) => [key, deviceAttributeText(each)]);
  return [vendor, type, name, instances?.length ?? 0, texts];
}

/** Whether the name of an instance is repeated or too long. */
function hasUnusableInstances({ nodeResources }: Node): boolean {
  const names = (nodeResources?.devices ?? []).flatMap((model) =>
    (model.instances ?? []).map(({ id }) => deviceInstanceName(model, id)),
  );
  return new Set(names).size < names.length || names.some((name) => name.length > INSTANCE_NAME_LENGTH_MAX);
}

/** Whether a constraint's target differs between nodes of the same class. */
export function escapesClass(target: string): boolean {
  return target.startsWith("${") && target.includes(UNIQUE);
}
