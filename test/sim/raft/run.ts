import { checkHistory } from "../linearizability/checker.ts";
import type { Operation } from "../linearizability/history.ts";
import { ByteLog } from "./byte-log.ts";
import { Violation } from "./ledger.ts";
import { Nemesis } from "./nemesis.ts";
import type { SimulatedServer } from "./server.ts";
import { drawSwarm, type FaultKind, type Profile, type Swarm } from "./swarm.ts";
import { type Narrator, RaftWorld } from "./world.ts";

/** The result of a seed. */
export interface SeedResult {
  readonly seed: number;
  readonly profile: Profile;
  readonly failure: SeedFailure | undefined;
  readonly events: number;
  readonly acknowledged: number;
  readonly leaderChanges: number;
  readonly faultsFired: ReadonlyMap<FaultKind, number>;
  readonly missingFaults: readonly FaultKind[];
  readonly sitesFired: ReadonlyMap<string, number>;
  /**
   * The result of the linearizability check: `none` if it did not run, `explained` if it passed, and `undecided`
   * otherwise. An undecided check never counts as correct.
   */
  readonly history: "none" | "explained" | "undecided";
  /** The simulated time at which the phase with faults ended. */
  readonly hostileMs: number;
  readonly hash: number;
}

export interface SeedFailure {
  readonly type: "safety" | "liveness" | "crash";
  readonly oracle: string;
  readonly message: string;
}

/**
 * A seed counts as meaningful if its world had at least `events` events, at least `acknowledged` acknowledged writes,
 * and more than `leaderChanges` leader changes. The first election counts as a change.
 */
export const countingSeed = { events: 5_000, acknowledged: 100, leaderChanges: 1 } as const;

const CHECK_STEPS_MAX = 20_000;
/** One seed in this many also has the history of its clients checked. */
const HISTORY_EVERY = 25;
/** The maximum number of times that a slow world gets more time, as long as it makes progress. */
const EXTENSIONS_MAX = 8;
/** The phases without faults add at least this many events. */
const HEALED_EVENTS = 50;
const QUORUM_PHASE_MS = 15_000;
const HEALED_PHASE_MS = 25_000;

export function runSeed(seed: number, profile: Profile, narrate?: Narrator): SeedResult {
  return runSwarm(drawSwarm(seed, profile), narrate);
}

/**
 * Runs a world in three phases. In the first, there are faults, and only safety is checked. In the second, a majority
 * works again and must make progress. In the third, all servers work and must reach the same state.
 */
export function runSwarm(swarm: Swarm, narrate?: Narrator, keep?: (history: readonly Operation[]) => void): SeedResult {
  const world = new RaftWorld(swarm, narrate, keep !== undefined || swarm.seed % HISTORY_EVERY === 0);
  let failure: SeedFailure | undefined;
  try {
    hostilePhase(world);
    quorumPhase(world);
    healedPhase(world);
    checkClients(world);
  } catch (error) {
    failure = failureOf(error);
  }
  if (world.history !== undefined) keep?.(world.history.operations());
  return {
    seed: swarm.seed,
    profile: swarm.profile,
    failure,
    events: world.events,
    acknowledged: world.ledger.acknowledgedCount,
    leaderChanges: world.oracles.leaderChanges,
    faultsFired: world.faultsFired,
    sitesFired: world.sitesFired,
    history: world.history === undefined ? "none" : world.isHistoryExplained ? "explained" : "undecided",
    missingFaults: swarm.enabled.filter((kind) => !world.faultsFired.has(kind)),
    hostileMs: world.hostileEndMs ?? world.nowMs,
    hash: world.hash,
  };
}

/** Checks the history of the clients, separately for each register, against the guarantee of each kind of read. */
function checkClients(world: RaftWorld): void {
  const { history } = world;
  if (history === undefined) return;
  const verdict = checkHistory(history.operations(), CHECK_STEPS_MAX);
  if (verdict.type === "violation") throw new Violation("linearizability", `${verdict.key}: ${verdict.message}`);
  if (verdict.type === "linearizable") world.isHistoryExplained = true;
}

function failureOf(error: unknown): SeedFailure {
  if (error instanceof Violation)
    return { type: error.oracle === "liveness" ? "liveness" : "safety", oracle: error.oracle, message: error.message };
  if (error instanceof Error && error.name === "AssertionFailure")
    return { type: "safety", oracle: "assertion", message: `assertion: ${error.message}` };
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { type: "crash", oracle: "crash", message };
}

function hostilePhase(world: RaftWorld): void {
  const { swarm } = world;
  const nemesis = new Nemesis(world);
  const schedule = (position: number): void => {
    const action = swarm.actions[position];
    if (action === undefined) return;
    world.after(action.atMs - world.nowMs, () => {
      if (!world.network.isHostile) return;
      schedule(position + 1);
      nemesis.act(action);
    });
  };
  schedule(0);
  let turn = 0;
  const repeat = (everyMs: number, untilMs: number, act: (server: SimulatedServer) => void): void =>
    world.after(everyMs, () => {
      const chosen = turn % 8 === 0 ? anyUp(world, turn / 8) : (world.leader() ?? anyUp(world, 0));
      turn++;
      if (chosen !== undefined) act(chosen);
      if (world.nowMs < untilMs && world.network.isHostile) repeat(everyMs, untilMs, act);
    });
  repeat(swarm.proposeEveryMs, swarm.hostileMs, (server) => world.propose(server));
  repeat(swarm.readEveryMs, swarm.hostileMs, (server) => world.read(server));
  world.run(swarm.hostileMs, swarm.endsWhenCounting ? () => isHostileEnough(world) : undefined);
}

/** Whether enough has happened for the seed to count. The phases without faults will add the remaining events. */
function isHostileEnough(world: RaftWorld): boolean {
  return (
    world.events >= countingSeed.events - HEALED_EVENTS &&
    world.ledger.acknowledgedCount >= countingSeed.acknowledged &&
    world.oracles.leaderChanges > countingSeed.leaderChanges &&
    world.swarm.enabled.every((kind) => world.faultsFired.has(kind))
  );
}

/** Returns one of the running servers. `turn` selects it. */
function anyUp(world: RaftWorld, turn: number): SimulatedServer | undefined {
  const running = world.servers.filter((server) => server.isUp);
  return running[turn % Math.max(1, running.length)];
}

/**
 * Ends all faults of the network, and checks that the cluster makes progress. In a plain world, only a majority of the
 * voters is repaired, and the others crash until the next phase. In the other worlds, all servers are repaired.
 */
function quorumPhase(world: RaftWorld): void {
  world.hostileEndMs = world.nowMs;
  world.network.isHostile = false;
  world.network.heal();
  const voters = votersOfNewest(world);
  const healed = world.servers.filter((server) => voters.includes(server.id) && !isRestrained(server));
  const broken = new Set(voters.length >= 3 ? healed.slice(Math.floor(voters.length / 2) + 1) : []);
  for (const server of world.servers) {
    if (world.swarm.profile === "plain" && broken.has(server)) world.crash(server, 1e9);
    else heal(world, server);
  }
  progress(world, QUORUM_PHASE_MS, "a healed quorum makes no progress");
}

function isRestrained(server: SimulatedServer): boolean {
  return server.isUp && server.raft.status().mustReach > 0;
}

function votersOfNewest(world: RaftWorld): readonly string[] {
  const newest = [...world.servers].sort((left, right) => {
    const [one, other] = [left.raft.status(), right.raft.status()];
    return other.lastTerm - one.lastTerm || other.lastIndex - one.lastIndex;
  })[0];
  const members = newest?.raft.status().configuration.members ?? [];
  return members.filter((member) => member.suffrage === "voter").map((member) => member.id);
}

function heal(world: RaftWorld, server: SimulatedServer): void {
  server.busyUntilMs = 0;
  server.slowUntilMs = 0;
  if (server.log instanceof ByteLog) server.log.healDisk();
  world.restart(server);
}

/** Checks that new proposals are acknowledged in time. Clients keep sending them to the current leader. */
function progress(world: RaftWorld, withinMs: number, complaint: string): void {
  const before = world.ledger.acknowledgedCount;
  const deadlineMs = world.nowMs + withinMs;
  const ask = (): void => {
    const leader = world.leader();
    if (leader !== undefined) world.propose(leader);
    if (world.nowMs < deadlineMs) world.after(100, ask);
  };
  world.after(1, ask);
  if (!runWhileItMoves(world, withinMs, () => world.ledger.acknowledgedCount >= before + 3))
    throw new Violation("liveness", `${complaint} in ${withinMs} ms`);
}

/**
 * Runs a world until `isDone` returns true. If time is up while the logs of the followers still grow, the world gets
 * more time, because it may have to work through a long queue of proposals. Returns false if it does not finish.
 */
function runWhileItMoves(world: RaftWorld, withinMs: number, isDone: () => boolean): boolean {
  for (let left = EXTENSIONS_MAX; ; left--) {
    const before = followed(world);
    world.run(world.nowMs + withinMs, isDone);
    if (isDone()) return true;
    if (left === 0 || followed(world) <= before) return false;
  }
}

/** Returns a number that grows whenever a follower appends or commits entries. */
function followed(world: RaftWorld): number {
  const leader = world.leader();
  return world.servers.reduce((sum, server) => {
    const { lastIndex, commitIndex } = server.raft.status();
    return server === leader ? sum : sum + lastIndex + commitIndex;
  }, 0);
}

/** Repairs all servers. Every member must end with exactly the same history. */
function healedPhase(world: RaftWorld): void {
  for (const server of world.servers) heal(world, server);
  progress(world, HEALED_PHASE_MS, "a healed cluster makes no progress");
  if (!runWhileItMoves(world, HEALED_PHASE_MS, () => isConverged(world)))
    throw new Violation("liveness", `servers do not converge in ${HEALED_PHASE_MS} ms`);
  for (const server of members(world))
    if (server.digest !== world.ledger.digestAt(server.appliedIndex))
      throw new Violation("equal states", `${server.id} differs at ${server.appliedIndex}`);
}

function members(world: RaftWorld): SimulatedServer[] {
  const current = world.leader()?.raft.status().configuration.members ?? [];
  return world.servers.filter((server) => server.isUp && current.some((member) => member.id === server.id));
}

function isConverged(world: RaftWorld): boolean {
  const leader = world.leader();
  if (leader === undefined) return false;
  return members(world).every(
    (server) => server.appliedIndex >= leader.raft.commitIndex - 1 && server.appliedIndex > 0,
  );
}
