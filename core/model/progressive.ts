/** Declares the `progressive` block of a job. */
import {
  type DraftFields,
  durationNs,
  float,
  type InferFields,
  int,
  list,
  map,
  ref,
  type Struct,
  struct,
  text,
} from "#core/schema";

export const ProgressiveTester = struct("ProgressiveTester", { header: text(1), cookie: text(2), value: text(3) });

export const ProgressiveMirror = struct("ProgressiveMirror", { percent: float(1) });

export const ProgressiveQuery = struct("ProgressiveQuery", {
  address: text(1),
  query: text(2),
  above: float(3, { nullable: true }),
  below: float(4, { nullable: true }),
  headers: map(5, text),
});

export const ProgressivePage = struct("ProgressivePage", { url: text(1), status: int(2), headers: map(3, text) });

export const ProgressiveCheck = struct("ProgressiveCheck", {
  name: text(1),
  intervalNs: durationNs(2),
  timeoutNs: durationNs(3),
  failedChecks: int(4),
  prometheus: ref(5, () => ProgressiveQuery, { nullable: true }),
  web: ref(6, () => ProgressivePage, { nullable: true }),
});

export const ProgressiveWebhook = struct("ProgressiveWebhook", {
  url: text(1),
  events: list(2, text),
  timeoutNs: durationNs(3),
  retries: int(4),
  headers: map(5, text),
});

const progressiveFields = {
  /** This may be empty if only one service of the group has a sidecar. */
  service: text(1),
  steps: list(2, float),
  intervalNs: durationNs(3),
  warmUpNs: durationNs(4),
  maxHoldNs: durationNs(5),
  failedChecks: int(6),
  /** The new version is bad if its error rate is this many percentage points above that of the baseline. */
  maxErrors: float(7),
  maxP99Ns: durationNs(8),
  /** The namespaces, besides that of the job, whose proxies are trusted to measure the versions. */
  callerNamespaces: list(9, text),
  gates: list(10, float),
  testers: list(
    11,
    ref.of(() => ProgressiveTester),
  ),
  mirror: ref(12, () => ProgressiveMirror, { nullable: true }),
  checks: list(
    13,
    ref.of(() => ProgressiveCheck),
  ),
  webhooks: list(
    14,
    ref.of(() => ProgressiveWebhook),
  ),
};
export interface Progressive extends InferFields<typeof progressiveFields> {}
export interface ProgressiveDraft extends DraftFields<typeof progressiveFields> {}
export const Progressive: Struct<Progressive, ProgressiveDraft> = struct("Progressive", progressiveFields);
