import type { CallerQuota } from "#core/api";
import { type Failure, failure, type FailureCode } from "#core/base";
import type { Allowance } from "./allowance.ts";
import type { Channel } from "./channel.ts";
import type { Answer, Question, Response, View } from "./messages.ts";

/** The pause between two reads of an answer that cannot wait for changes, because too many others already do. */
export const CROWDED_PAUSE_MS = 3000;

/** Everything that a source needs to keep the answer to its question current. */
export interface SourcePorts {
  readonly channel: Channel;
  /** Limits the requests that stay open, so that they stay below the agent's limits for one address. */
  readonly waiting: CallerQuota;
  readonly allowance: Allowance;
  readonly publish: (answer: Answer) => void;
  readonly signal: AbortSignal;
}

export type Source = (question: Question, ports: SourcePorts) => Promise<void>;

export function pause(durationMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, durationMs));
}

export function currentView(chunks: readonly string[]): View {
  return { region: "", status: "current", error: "", isTruncated: false, timeMs: Date.now(), chunks };
}

const CODES: ReadonlyMap<number, FailureCode> = new Map([
  [400, "bad_request"],
  [403, "denied"],
  [404, "not_found"],
  [409, "conflict"],
  [429, "too_many"],
]);

/** Describes a refusal in the agent's own words. */
export function refusalOf({ status, headers, body }: Response): Failure {
  // The agent refuses an expired token with status 500 at one endpoint, as Nomad does.
  const code = body === "ACL token expired" ? "denied" : (CODES.get(status) ?? "unavailable");
  return failure(code, body.trim() || `The agent answered with status ${status}.`, {
    hint: headers.get("x-drover-hint"),
  });
}
