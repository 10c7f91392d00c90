import type { CheckRun } from "./further.ts";
import type { NoticeKind } from "./notices.ts";
import type { CheckOutcome } from "./outcome.ts";
import type { CanaryOutcome } from "./state.ts";
import type { StepCheck } from "./verdict.ts";
import type { CallerReading } from "./window.ts";

export type CanaryCommand = "pause" | "resume" | "skip" | "approve" | "abort";

export type CanaryEvent =
  /** The first event that a `Canary` receives, whether it starts a rollout or takes one over from another process. */
  | { readonly type: "begin" }
  | { readonly type: "observed"; readonly callers: readonly CallerReading[] }
  /** Consul answers again after an interruption, during which nothing was observed. */
  | { readonly type: "reconnected" }
  /** The instances for the wanted shares have only now become ready, so the callers' time to apply them begins. */
  | { readonly type: "prepared" }
  /** The owner has its own reason to end the rollout. Unlike `abort`, this also works after the last step. */
  | { readonly type: "withdraw"; readonly outcome: Exclude<CanaryOutcome, "promoted">; readonly reason: string }
  | { readonly type: "command"; readonly command: CanaryCommand }
  | ({ readonly type: "checked"; readonly outcome: CheckOutcome } & CheckRun)
  /** The effect `settle` has been carried out; `statement` says in words which Consul entries remain. */
  | { readonly type: "settled"; readonly statement: string };

export type CanaryEffect =
  /** The new version gets this share of the traffic, in per cent; stable gets the rest. */
  | { readonly type: "weights"; readonly canaryPercent: number }
  /** Whether requests of testers go to the new version, and whether other requests are mirrored to it. */
  | { readonly type: "routes"; readonly testers: boolean; readonly mirror: boolean }
  /** Start a run of a further check and report its outcome with the event `checked`. */
  | ({ readonly type: "check" } & CheckRun)
  | { readonly type: "settle" }
  | { readonly type: "notice"; readonly notice: Notice }
  | { readonly type: "end"; readonly outcome: CanaryOutcome; readonly reason: string };

/** An event of the rollout that is reported to people and webhooks. */
export interface Notice {
  readonly kind: NoticeKind;
  readonly step: number;
  readonly canaryPercent: number;
  readonly text: string;
  readonly check?: StepCheck;
  /** The outcome of a further check, on notices of the kind `further-check`. */
  readonly further?: CheckOutcome & { readonly name: string };
}
