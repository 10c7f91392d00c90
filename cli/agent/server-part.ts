import { type Clock, err, type Failure, type Logger, ok, type Random, type Result, type Timers } from "#core/base";
import { persist, StateMachine } from "#core/fsm";
import type { Evaluation } from "#core/model";
import {
  bootstrap,
  configurationOf,
  defaultLimits,
  Raft,
  type RecoveredState,
  type SnapshotDescription,
  timingOf,
} from "#core/raft";
import { type Store, Watches } from "#core/store";
import { Consensus, restoreNewest } from "#server/consensus";
import type { Identities, Keyring, KeyWrapper } from "#server/keyring";
import { defaultGarbageRules, Leader, type LeaderOptions, type NodeChange, nodeEvaluations } from "#server/leader";
import {
  bootstrapBatch,
  DEV_SEGMENT_BYTES,
  isOutOfSpace,
  isNewLog,
  type LogHandle,
  openLog,
  type OpenedLog,
  recoveredState,
  SEGMENT_BYTES,
} from "#server/log";
import { Nodes } from "#server/nodes";
import type { SignIn } from "#server/sign-in";
import { SnapshotFolder } from "#server/snapshot";
import type { Tokens } from "#server/tokens";
import type { Variables } from "#server/variables";
import { PlanApplier, SliceQueue, SchedulingLock, Worker, type WorkerPorts } from "#server/worker";
import { type DataDirectory, roomHint, type ServerIdentity } from "./data-directory.ts";
import { DiskRoom } from "./disk-room.ts";
import { openIdentities, openKeyring } from "./keyring-part.ts";
import type { AgentOptions } from "./options.ts";
import { schedulerDefaults } from "./scheduler-defaults.ts";
import { openSignIn } from "./sign-in-part.ts";
import { openTokens } from "./tokens-part.ts";
import { createUserServices, type UserServices } from "./user-services.ts";
import { openVariables } from "./variables-part.ts";

const SNAPSHOT_THRESHOLD = 8192;
/**
 * The number of scheduling workers. Each waits for the disk most of the time, so several are needed to keep it busy.
 */
const WORKERS = 4;
/** A process has one event loop, so it needs only one queue. */
const slices = new SliceQueue(setImmediate);

export interface Machine {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** Ends the process because the state can no longer be trusted. */
  readonly stop: (reason: Failure) => void;
}

/** The parts of this agent's server. */
export interface ServerPart extends UserServices {
  readonly consensus: Consensus;
  readonly keyring: Keyring;
  readonly identities: Identities;
  readonly leader: Leader;
  readonly nodes: Nodes;
  readonly signIn: SignIn;
  readonly tokens: Tokens;
  readonly variables: Variables;
  readonly watches: Watches;
  readonly identity: ServerIdentity;
}

export async function openServer(
  options: AgentOptions,
  directory: DataDirectory,
  identity: ServerIdentity,
  wrapper: KeyWrapper,
  machine: Machine,
): Promise<Result<ServerPart>> {
  const snapshots = new SnapshotFolder(directory.snapshots, machine.clock);
  const { store, snapshot } = restoreNewest(snapshots, machine.logger);
  // Consensus is created from the entries of the log, and the log reports to consensus. `link` connects them
  // afterwards.
  const link: { consensus?: Consensus } = {};
  const bootstrapWrite = deferred();
  const disk = new DiskRoom(directory.root, machine.logger);
  const opened = await openLog({
    folder: directory.raft,
    identity,
    segmentBytes: options.isDev ? DEV_SEGMENT_BYTES : SEGMENT_BYTES,
    snapshotIndex: snapshot?.index ?? 0,
    isOnlyServer: true,
    listener: {
      durable: (epoch, index, term) =>
        link.consensus ? link.consensus.durable(epoch, index, term) : bootstrapWrite.resolve(),
      fatal: machine.stop,
      lowSpace: (isLow) => disk.noteLow(isLow),
    },
  });
  if (!opened.ok && isOutOfSpace(opened.failure.cause))
    return err(opened.failure.code, opened.failure.message, { hint: roomHint(directory.root) });
  if (!opened.ok) return opened;
  for (const finding of opened.value.recovery.findings)
    machine.logger.log("warn", "the recovery of the Raft log found a problem", { finding });
  const recovered = await bootstrapIfNew(opened.value, identity, options, snapshot, bootstrapWrite.promise);
  const consensus = consensusOf(options, identity, machine, { recovered, store, snapshots, opened: opened.value });
  link.consensus = consensus;
  const keyring = openKeyring(options, wrapper, consensus, machine);
  const tokens = openTokens(options, directory.root, { consensus, keyring, disk }, machine);
  return ok(assemble(options, identity, machine, { consensus, log: opened.value.log, disk, keyring, tokens }));
}

function deferred(): { promise: Promise<void>; resolve: () => void } {
  let resolve = (): void => {};
  const promise = new Promise<void>((done) => (resolve = done));
  return { promise, resolve: () => resolve() };
}

/** Creates a new region with this server as its only voter, if the log is empty. */
async function bootstrapIfNew(
  opened: OpenedLog,
  identity: ServerIdentity,
  options: AgentOptions,
  snapshot: SnapshotDescription | undefined,
  bootstrapped: Promise<void>,
): Promise<RecoveredState> {
  if (snapshot !== undefined || !isNewLog(opened)) return recoveredState(opened, snapshot);
  const address = `${options.rpcAddress}:${options.ports.rpc}`;
  const state = bootstrap(configurationOf([{ id: identity.serverId, address, suffrage: "voter" }]));
  opened.log.append(bootstrapBatch(state));
  await bootstrapped;
  return state;
}

interface Recovered {
  readonly recovered: RecoveredState;
  readonly store: Store;
  readonly snapshots: SnapshotFolder;
  readonly opened: OpenedLog;
}

function consensusOf(
  options: AgentOptions,
  identity: ServerIdentity,
  machine: Machine,
  { recovered, store, snapshots, opened }: Recovered,
): Consensus {
  const { clock, timers, random, stop } = machine;
  const timing = timingOf(options.settings.server?.raft_multiplier ?? 1);
  const raft = new Raft({ id: identity.serverId, timing, random, ...defaultLimits }, recovered);
  const ports = {
    log: opened.log,
    snapshots,
    freeze: persist,
    clock,
    timers,
    random,
    logger: machine.logger.child("raft"),
    afterInput: slices.add,
    stop,
  };
  const snapshotThreshold = options.settings.server?.raft_snapshot_threshold ?? SNAPSHOT_THRESHOLD;
  return new Consensus(raft, new StateMachine(store), ports, { snapshotThreshold });
}

interface Storage {
  readonly consensus: Consensus;
  readonly log: LogHandle;
  readonly disk: DiskRoom;
  readonly keyring: Keyring;
  readonly tokens: Tokens;
}

function assemble(
  options: AgentOptions,
  identity: ServerIdentity,
  machine: Machine,
  { consensus, log, disk, keyring, tokens }: Storage,
): ServerPart {
  const { clock, timers, random, logger } = machine;
  const store = (): Store => consensus.store;
  const propose: Consensus["propose"] = (command, requestId) => consensus.propose(command, requestId);
  const watches = new Watches();
  const workers: Worker[] = [];
  const workReady = (): void => workers.forEach((worker) => worker.wake());
  const leader = new Leader(
    { store, propose, workReady, clock, timers, random, logger: logger.child("leader") },
    leaderOptions(options),
  );
  const applier = new PlanApplier({ store, propose, random, logger: logger.child("plans") });
  const ports = workerPorts(leader, applier, store, machine);
  for (let count = 0; count < WORKERS; count++) workers.push(new Worker(ports));
  const evaluationsOfNode = (nodeId: string, change?: NodeChange): Evaluation[] =>
    nodeEvaluations(consensus.store, nodeId, { clock, random }, change);
  const nodes = new Nodes({
    store,
    propose,
    clock,
    random,
    heard: (nodeId) => leader.heard(nodeId),
    nodeEvaluations: evaluationsOfNode,
    after: (delayMs, run) => void timers.after(delayMs, run),
    afterInput: slices.add,
    current: () => consensus.current(),
  });
  const userServices = createUserServices(options, machine, { consensus, disk, nodeEvaluations: evaluationsOfNode });
  const identities = openIdentities(options, { consensus, keyring, nodes }, machine);
  const variables = openVariables(consensus, keyring, disk, machine);
  consensus.onApplied((changes) => {
    applier.applied(changes);
    watches.notify(changes, consensus.store);
    leader.changed(changes);
    nodes.changed(changes);
  });
  consensus.onLeadership((leadership) => leader.lead(leadership.isEstablished));
  const close = async (): Promise<void> => {
    leader.lead(false);
    keyring.lead(false);
    tokens.collector.lead(false);
    variables.locks.lead(false);
    await consensus.stop();
    await userServices.close();
    await log.close();
  };
  return {
    ...userServices,
    consensus,
    keyring,
    identities,
    leader,
    nodes,
    signIn: openSignIn(options, { consensus, keyring, tokens }, machine),
    tokens,
    variables,
    watches,
    identity,
    close,
  };
}

function workerPorts(leader: Leader, applier: PlanApplier, store: () => Store, machine: Machine): WorkerPorts {
  const { clock, random, logger } = machine;
  return {
    store,
    clock,
    random,
    logger: logger.child("worker"),
    schedulingLock: new SchedulingLock(),
    nextTurn: () => new Promise(slices.add),
    inFlight: () => applier.inFlight(),
    submit: (plan) => applier.submit(plan),
    dequeue: (types) => leader.dequeue(types),
    holds: (delivery) => leader.holds(delivery),
    ack: (delivery) => leader.ack(delivery),
    nack: (delivery) => leader.nack(delivery),
  };
}

function leaderOptions({ settings: { server = {} } }: AgentOptions): LeaderOptions {
  return {
    heartbeatMinTtlMs: server.min_heartbeat_ttl ?? 10_000,
    heartbeatGraceMs: server.heartbeat_grace ?? 10_000,
    heartbeatsPerSecondMax: server.max_heartbeats_per_second ?? 50,
    failoverHeartbeatTtlMs: server.failover_heartbeat_ttl ?? 300_000,
    schedulerDefaults: schedulerDefaults(server),
    garbageIntervalMs: server.job_gc_interval ?? 300_000,
    trackedVersions: server.job_tracked_versions ?? 6,
    garbage: {
      evaluationAgeMs: server.eval_gc_threshold ?? defaultGarbageRules.evaluationAgeMs,
      batchEvaluationAgeMs: server.batch_eval_gc_threshold ?? defaultGarbageRules.batchEvaluationAgeMs,
      jobAgeMs: server.job_gc_threshold ?? defaultGarbageRules.jobAgeMs,
      nodeAgeMs: server.node_gc_threshold ?? defaultGarbageRules.nodeAgeMs,
      deploymentAgeMs: server.deployment_gc_threshold ?? defaultGarbageRules.deploymentAgeMs,
    },
  };
}
