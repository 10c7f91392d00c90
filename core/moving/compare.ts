import { ExactNumber, ownMember, pick } from "#core/base";
import { readApiJob, serverForm } from "#core/jobspec";
import {
  AclPolicy,
  AclRole,
  CSIVolume,
  HostVolume,
  Job,
  Namespace,
  NodePool,
  type ScalingPolicy,
  Variable,
} from "#core/model";
import { empty, type Struct } from "#core/schema";
import { encodeJson, parseJson } from "#core/wire";
import type { ItemKind, ItemValues } from "./inventory.ts";

const unstamped = { createIndex: 0, modifyIndex: 0 };
const unhashed = { ...unstamped, hash: new Uint8Array(0) };

/** Encodes the part of each object that must be equal in both regions. The rest is set by the servers. */
const comparable: { readonly [K in ItemKind]: (value: ItemValues[K]) => string } = {
  pool: (pool) => encodeJson(NodePool, { ...pool, ...unhashed }),
  namespace: (namespace) => encodeJson(Namespace, { ...namespace, ...unhashed }),
  policy: (policy) => encodeJson(AclPolicy, { ...policy, ...unhashed }),
  role: ({ description, policies }) =>
    encodePart(AclRole, { description, policies: policies?.toSorted((a, b) => (a.name < b.name ? -1 : 1)) ?? null }),
  variable: ({ items }) => encodePart(Variable, { items }),
  "host-volume": (volume) => encodePart(HostVolume, pick(volume, "hostPath", "requestedCapabilities")),
  "csi-volume": (volume) =>
    encodePart(CSIVolume, pick(volume, "pluginId", "externalId", "requestedCapabilities", "parameters")),
  job: (job) => encodeJson(Job, { ...specificationOf(withDefaults(job)), stop: false }),
};

function encodePart<T>(noun: Struct<T>, part: Partial<T>): string {
  return encodeJson(noun, empty(noun, part));
}

/** Returns a job without the fields that belong to its region. Without a region, it goes where the request goes. */
export function specificationOf(job: Job): Job {
  const anonymous = (policy: ScalingPolicy): ScalingPolicy => ({ ...policy, ...unstamped, id: "" });
  const taskGroups = job.taskGroups?.map((group) => ({
    ...group,
    scaling: group.scaling && anonymous(group.scaling),
    tasks:
      group.tasks?.map((task) => ({ ...task, scalingPolicies: task.scalingPolicies?.map(anonymous) ?? null })) ?? null,
  }));
  const state = { status: "", statusDescription: "", stable: false, nomadTokenId: "", versionTag: null } as const;
  const version = { ...unstamped, version: 0, jobModifyIndex: 0, submitTimeMs: 0 };
  return { ...job, ...state, ...version, region: "", taskGroups: taskGroups ?? null };
}

/** Servers of different versions add different defaults and constraints. Adding all of them hides that difference. */
function withDefaults(job: Job): Job {
  const draft = readApiJob(encodeJson(Job, job));
  return draft.ok ? serverForm(draft.value, { newId: () => "" }) : job;
}

/** Returns the paths of the fields that differ. It leaves out their values, which may be secrets. */
export function differingFields<K extends ItemKind>(kind: K, one: ItemValues[K], other: ItemValues[K]): string[] {
  const [left, right] = [comparable[kind](one), comparable[kind](other)];
  return left === right ? [] : differences(treeOf(left), treeOf(right), "").map(({ path }) => path);
}

/** Returns the paths of the fields that are set in the JSON of a job, but were lost when it was decoded as `job`. */
export function droppedFields(json: string, job: Job): string[] {
  return differences(treeOf(json), treeOf(encodeJson(Job, job)), "")
    .filter(({ left, right }) => left && right === undefined)
    .map(({ path }) => path);
}

function treeOf(json: string): unknown {
  const parsed = parseJson(json);
  return parsed.ok ? parsed.value : json;
}

type Branch = Readonly<Record<string, unknown>>;

/** Compares two JSON values. Null, an absent field, an empty list and an empty object all count as the same. */
function differences(left: unknown, right: unknown, path: string): { path: string; left: unknown; right: unknown }[] {
  const [one, other] = [branchOf(left), branchOf(right)];
  if (!one || !other)
    return typeof left === typeof right && String(left) === String(right) ? [] : [{ path, left, right }];
  const isList = Array.isArray(left ?? right);
  return [...new Set([...Object.keys(one), ...Object.keys(other)])].flatMap((name) => {
    const inner = isList ? `${path}[${name}]` : path === "" ? name : `${path}.${name}`;
    return differences(ownMember(one, name), ownMember(other, name), inner);
  });
}

function branchOf(value: unknown): Branch | undefined {
  if (value === null || value === undefined) return {};
  return typeof value === "object" && !(value instanceof ExactNumber) ? (value as Branch) : undefined;
}
