/** Limits for the events in one history. */
export interface Scope {
  readonly servers: readonly string[];
  /** The number of election timeouts. Each can start a new term, and the first election uses one too. */
  readonly timeouts: number;
  /**
   * The number of heartbeat intervals that may pass on a leader. In each, it resends unanswered messages. The clocks of
   * the other servers do not advance.
   */
  readonly ticks: number;
  readonly proposals: number;
  readonly crashes: number;
  /** The number of times that a server is cut off from the others. */
  readonly cuts: number;
  readonly inFlightMax: number;
}

const servers = ["a", "b", "c"];

/** The main scope, with at most two terms after the first election. */
export const smallScope: Scope = {
  servers,
  timeouts: 3,
  ticks: 1,
  proposals: 2,
  crashes: 2,
  cuts: 1,
  inFlightMax: 6,
};

/**
 * Smaller scopes that are searched first. They have few kinds of faults, so that long histories can be searched
 * completely or almost completely.
 */
export const narrowScopes: readonly Scope[] = [
  { servers, timeouts: 2, ticks: 0, proposals: 0, crashes: 0, cuts: 0, inFlightMax: 6 },
  { servers, timeouts: 2, ticks: 1, proposals: 1, crashes: 0, cuts: 0, inFlightMax: 4 },
  { servers, timeouts: 2, ticks: 0, proposals: 1, crashes: 1, cuts: 0, inFlightMax: 4 },
];

/**
 * A step of a history, encoded as a small number. It contains the kind of step, and the server or the message that it
 * concerns.
 */
export type Step = number;

export const stepKinds = ["timeout", "tick", "propose", "crash", "restart", "cut", "deliver"] as const;
const WIDTH = 8;

export function stepOf(kind: (typeof stepKinds)[number], about: number): Step {
  return stepKinds.indexOf(kind) * WIDTH + about;
}

export function kindOf(step: Step): (typeof stepKinds)[number] {
  return stepKinds[Math.floor(step / WIDTH)] as (typeof stepKinds)[number];
}

export function aboutOf(step: Step): number {
  return step % WIDTH;
}
