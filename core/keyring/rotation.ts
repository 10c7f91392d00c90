import { shortId } from "#core/base";
import type { Node, RootKey } from "#core/model";
import type { Store } from "#core/store";

/**
 * The minimum time between publishing a key and signing with it, unless half the rotation period is shorter. It lets
 * verifiers fetch the key even if the rotation is overdue, for example after weeks of downtime.
 */
const NOTICE_MS = 3_600_000;
const NODE_IDENTITY_TTL_MS = 86_400_000;

export interface RotationRules {
  /** The time for which a key is active. */
  readonly rotationAgeMs: number;
  /** The time for which an inactive key is kept even if nothing uses it. */
  readonly garbageAgeMs: number;
}

type RotationStep =
  | { readonly kind: "prepublish"; readonly dueMs: number; readonly publishTimeMs: number }
  | { readonly kind: "activate"; readonly dueMs: number; readonly keyId: string };

/**
 * Returns the next step of the rotation and when it is due. The next key is published halfway through the lifetime of
 * the active key, so that verifiers know it before it signs.
 */
export function nextRotationStep({ rootKeys }: Store, rules: RotationRules, nowMs: number): RotationStep | undefined {
  const waiting = rootKeys.all.find(({ state }) => state === "prepublished");
  if (waiting) return { kind: "activate", dueMs: waiting.publishTimeMs, keyId: waiting.keyId };
  if (!rootKeys.active) return undefined;
  const halfMs = Math.ceil(rules.rotationAgeMs / 2);
  const dueMs = rootKeys.active.activeTimeMs + halfMs;
  return { kind: "prepublish", dueMs, publishTimeMs: Math.max(dueMs + halfMs, nowMs + Math.min(halfMs, NOTICE_MS)) };
}

/** Whether an inactive key is old enough for garbage collection, and no valid token needs it any more. */
export function isExpendable(store: Store, key: RootKey, rules: RotationRules, nowMs: number): boolean {
  const isOld = key.state === "inactive" && key.retireTimeMs + rules.garbageAgeMs <= nowMs;
  return isOld && signingUse(store, key, nowMs) === undefined;
}

/** Returns a message that says which tokens may still need an inactive key, or undefined if none do. */
export function signingUse(store: Store, key: RootKey, nowMs: number): string | undefined {
  if (key.signedUntilMs > nowMs)
    return `its tokens may be valid for another ${Math.ceil((key.signedUntilMs - nowMs) / 1000)} seconds`;
  const allocId = allocationUsing(store, key);
  if (allocId !== undefined) return `it signs the identities of allocation ${shortId(allocId)}`;
  for (const node of store.nodes.values())
    if (node.identitySigningKeyId === key.keyId && key.retireTimeMs + nodeIdentityTtlMs(store, node) > nowMs)
      return `it signs the identity of node ${shortId(node.id)} until \`drover node identity renew\` is run`;
  return undefined;
}

export function nodeIdentityTtlMs({ nodePools }: Store, node: Node): number {
  return (nodePools.get(node.nodePool)?.nodeIdentityTtlNs ?? 0) / 1e6 || NODE_IDENTITY_TTL_MS;
}

/**
 * Whether an allocation may still have running tasks. This is true even for an allocation that was told to stop, until
 * its node reports that it has ended.
 */
export function mayRunTasks({ allocations }: Store, slot: number): boolean {
  const status = allocations.clientAt(slot);
  return status === "pending" || status === "running" || status === "unknown";
}

function allocationUsing(store: Store, { signsFromIndex, retireIndex }: RootKey): string | undefined {
  const { allocations } = store;
  for (const slot of allocations.created.slots({ from: `${signsFromIndex}.` })) {
    if (allocations.columns.createIndex.get(slot) >= retireIndex) break;
    if (mayRunTasks(store, slot)) return allocations.idAt(slot);
  }
  return undefined;
}
