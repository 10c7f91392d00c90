import { ok, type Result } from "#core/base";
import type { Evaluation } from "#core/model";
import { type Store, Watches } from "#core/store";
import type { Consensus } from "#server/consensus";
import type { Identities, Keyring, KeyWrapper } from "#server/keyring";
import { defaultGarbageRules, Leader, type LeaderOptions, type NodeChange, nodeEvaluations } from "#server/leader";
import type { Membership } from "#server/membership";
import { Nodes } from "#server/nodes";
import type { Peers } from "#server/peers";
import type { SignIn } from "#server/sign-in";
import type { Tokens } from "#server/tokens";
import type { Variables } from "#server/variables";
import { PlanApplier, SchedulingLock, Worker, type WorkerPorts } from "#server/worker";
import { type ClusterPart, openCluster } from "./cluster-part.ts";
import type { DataDirectory, ServerIdentity } from "./data-directory.ts";
import { openIdentities, openKeyring } from "./keyring-part.ts";
import { type Machine, slices } from "./machine.ts";
import type { AgentOptions } from "./options.ts";
import { schedulerDefaults } from "./scheduler-defaults.ts";
import { openSignIn } from "./sign-in-part.ts";
import { openTokens } from "./tokens-part.ts";
import { createUserServices, type UserServices } from "./user-services.ts";
import { openVariables } from "./variables-part.ts";

export type { Machine };

/**
 * The number of scheduling workers. Each waits for the disk most of the time, so several are needed to keep it busy.
 */
const WORKERS = 4;

/** The parts of this agent's server. */
export interface ServerPart extends UserServices {
  readonly consensus: Consensus;
  readonly keyring: Keyring;
  readonly identities: Identities;
  readonly leader: Leader;
  readonly membership: Membership;
  readonly nodes: Nodes;
  readonly peers: Peers;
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
  const cluster = await openCluster(options, directory, identity, machine);
  if (!cluster.ok) return cluster;
  const { consensus, disk } = cluster.value;
  const keyring = openKeyring(options, wrapper, consensus, machine);
  const tokens = openTokens(options, directory.root, { consensus, keyring, disk }, machine);
  return ok(assemble(options, machine, { ...cluster.value, keyring, tokens }));
}

interface Storage extends ClusterPart {
  readonly keyring: Keyring;
  readonly tokens: Tokens;
}

function assemble(
  options: AgentOptions,
  machine: Machine,
  { consensus, log, disk, keyring, tokens, ...cluster }: Storage,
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
    cluster.membership.close();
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
    ...cluster,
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
