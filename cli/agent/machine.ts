import type { MetricsAnswer } from "#core/api";
import type { Clock, Failure, Logger, Random, Timers } from "#core/base";
import type { Telemetry } from "#core/telemetry";
import type { Diagnose } from "#cli/diagnosis";
import { systemClock } from "#cli/platform";
import { inTurns, SliceQueue } from "#server/worker";
import type { Outages } from "#client/outages";
import type { AgentConsul } from "#client/consul";
import type { AgentTls } from "./agent-tls.ts";

/** The queue for slices of background work. A process has one event loop, so all parts share one queue. */
export const slices = new SliceQueue(setImmediate);

/** Runs a long computation in short slices on the shared queue, so that it does not block the event loop. */
export function inSlices<T>(steps: Generator<undefined, T, undefined>): Promise<T> {
  return inTurns(steps, { clock: systemClock, nextTurn: () => new Promise(slices.add) });
}

/** The facilities that all parts of an agent share. */
export interface Machine {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly consul: AgentConsul;
  readonly outages: Outages;
  /** Answers diagnosis requests about this process, such as those for its log or a profile. */
  readonly diagnose: Diagnose;
  readonly telemetry: Telemetry;
  readonly readMetrics: (format: string) => Promise<MetricsAnswer>;
  /** Repeats work with a pause in between, until the agent stops. */
  readonly every: (pauseMs: number, work: () => unknown) => void;
  /** `httpTls` and `rpcTls` are each set only if the `tls` block turns TLS on for that protocol. */
  readonly httpTls?: AgentTls | undefined;
  readonly rpcTls?: AgentTls | undefined;
  /** Exits the process. It is called when the state can no longer be trusted. */
  readonly stop: (reason: Failure) => void;
}
