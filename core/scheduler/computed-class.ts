import { crc32c, utf8Encode } from "#core/base";
import {
  deviceAttributeText,
  deviceInstanceName,
  deviceModelName,
  type Node,
  type NodeDeviceResource,
} from "#core/model";
import { INSTANCE_NAME_LENGTH_MAX } from "./devices.ts";

const UNIQUE = "unique.";
const SECOND_SEED = 0x9e3779b9;

/**
 * Returns a hash of the working drivers of a node and of everything that constraints can ask for, except what is unique
 * to the node: its addresses, the ids and health of its devices, and the attributes and metadata whose name contains
 * `unique.`. Nodes with the same class can run the same groups, so the scheduler has to check only one of them.
 */
export function computedClassOf(node: Node): string {
  const parts = [node.datacenter, node.nodeClass, node.nodePool];
  for (const map of [node.attributes, node.meta]) {
    for (const [key, value] of Object.entries(map ?? {}).toSorted(([left], [right]) => (left < right ? -1 : 1))) {
      if (!key.includes(UNIQUE)) parts.push(`${key}=${value}`);
    }
    parts.push("");
  }
  for (const model of node.nodeResources?.devices ?? []) parts.push(deviceFacts(model));
  // Such a node has fewer instances than it seems, so it must not answer for others.
  if (hasUnusableInstances(node)) parts.push(node.id);
  const working = Object.entries(node.drivers ?? {}).filter(([, driver]) => driver?.detected && driver.healthy);
  for (const name of working.map(([each]) => each).sort()) parts.push(`driver ${name}`);
  const bytes = utf8Encode(parts.join("\u0000"));
  return `v1:${(BigInt(crc32c(bytes)) << 32n) | BigInt(crc32c(bytes, SECOND_SEED))}`;
}

function deviceFacts(model: NodeDeviceResource): string {
  const attributes = Object.entries(model.attributes ?? {}).map(([key, each]) => `${key}=${deviceAttributeText(each)}`);
  return JSON.stringify([deviceModelName(model), model.instances?.length ?? 0, attributes.sort()]);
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
