import type { Job } from "#core/model";
import { hasFinishedBeforeStop, type Store } from "#core/store";
import { describeAllocation, jobsOn, liveSlotsOn } from "./invariants.ts";
import { behaviourOf, misfit, onlyGroup, PERIOD_SECONDS } from "./jobs.ts";
import type { NodeMachine } from "./node.ts";
import type { Region } from "./region.ts";
import type { Server } from "./server.ts";

/** The name of a check that does not pass yet, and the reason. */
export type Unrest = readonly [oracle: string, reason: string];

/**
 * Yields the reasons why a healed region has not settled yet. It is a generator, because callers need only the first
 * reason.
 */
export function* unrestOf(region: Region): Generator<Unrest, undefined> {
  const { store } = region.history;
  const leader = region.leader?.process;
  if (!leader) return void (yield ["leader", "no server leads"]);
  for (const server of region.servers) yield* serverUnrest(region, server);
  if (region.requests.unanswered > 0) yield ["requests end", "a request has no answer"];
  for (const machine of region.nodes) yield* nodeUnrest(store, machine);
  for (const { status, jobId, id } of store.evaluations.values())
    if (status === "pending") yield ["evaluations end", `evaluation ${id.slice(0, 4)} of ${jobId} is pending`];
  for (const { status, jobId } of store.deployments.values())
    if (status === "running") yield ["rollouts end", `the rollout of ${jobId} is running`];
  for (const job of store.jobs.values()) {
    if (region.history.invariants.hasSucceeded(job)) continue;
    const decidedMs = store.periodicLaunch(job.namespace, job.id)?.decidedUntilMs ?? 0;
    if (!job.periodic) yield* jobUnrest(store, job);
    else if (leader.agent.nowMs() - decidedMs > PERIOD_SECONDS * 1000) yield ["launches", `${job.id} is overdue`];
  }
  return undefined;
}

export function* serverUnrest(
  { servers, history }: Region,
  { host: { name }, process: server }: Server,
): Generator<Unrest> {
  if (!server) return yield ["servers agree", `${name} does not run`];
  const { configuration, mustReach } = server.consensus.status();
  const voters = configuration.members.filter(({ suffrage }) => suffrage === "voter").map(({ id }) => id);
  if (server.consensus.store.lastIndex !== history.store.lastIndex || mustReach > 0)
    yield ["servers agree", `${name} lags`];
  if (configuration.members.length > servers.length) yield ["autopilot", `${name} still counts a server that is gone`];
  for (const { storage, host } of servers) {
    if (!voters.includes(storage.serverId)) yield ["autopilot", `${host.name} is no voter for ${name}`];
    if (server.membership.memberOf(storage.serverId)?.state !== "alive")
      yield ["gossip", `${host.name} is not alive for ${name}`];
  }
}

function* nodeUnrest(store: Store, machine: NodeMachine): Generator<Unrest> {
  const { allocations } = store;
  const { id, name } = machine.node;
  const node = store.nodes.get(id);
  if ((node?.status ?? "down") !== (machine.isKeptDown ? "down" : "ready"))
    yield ["node status", `${name} is ${node?.status}`];
  if (node?.drainStrategy) yield ["drains end", `${name} is draining`];
  const running = machine.running();
  for (const slot of liveSlotsOn(store, id)) {
    const { namespace, id: jobId } = allocations.jobAt(slot);
    if (store.job(namespace, jobId)?.stop !== false) yield ["stopped jobs end", describeAllocation(store, slot)];
    // An allocation with `replace = false` waits for its node for ever.
    const isAwaited = machine.isKeptDown && onlyGroup(allocations.jobAt(slot)).disconnect?.replace === false;
    const isRunning = running.delete(allocations.idAt(slot)) && allocations.clientAt(slot) === "running";
    // An ineligible node keeps its version of a system job, even a broken one.
    const isStranded =
      node?.schedulingEligibility === "ineligible" && behaviourOf(allocations.jobAt(slot)) === "never-start";
    if (!isRunning && !isAwaited && !isStranded)
      yield ["tasks run", `${describeAllocation(store, slot)} is not known to run`];
  }
  for (const allocId of running.keys()) yield ["nothing else runs", `${name} still runs ${allocId.slice(0, 4)}`];
}

function* jobUnrest(store: Store, job: Job): Generator<Unrest> {
  const { allocations } = store;
  const { namespace, id, type, version } = job;
  if (job.stop) return;
  const isDone = (slot: number): boolean =>
    type === "batch" &&
    allocations.clientAt(slot) === "complete" &&
    (allocations.desiredAt(slot) === "run" || hasFinishedBeforeStop(store, slot));
  const slots = allocations.ofJob(namespace, id).filter((slot) => allocations.isLiveAt(slot) || isDone(slot));
  const wanted = type === "system" ? Infinity : onlyGroup(job).count;
  const present = slots.filter((slot) => allocations.clientAt(slot) !== "unknown" && !isDone(slot));
  if (present.length > wanted) yield ["counts", `job ${id} runs ${present.length} allocations instead of ${wanted}`];
  // A failed rollout leaves the job as it is until somebody submits another version.
  const rollout = store.latestDeployment(namespace, id);
  if (rollout?.status === "failed" && rollout.jobVersion === version) return;
  const isEligible = (slot: number): boolean =>
    store.nodes.at(allocations.columns.node.get(slot))?.schedulingEligibility === "eligible";
  const outdated = present.find((slot) => allocations.jobAt(slot).version !== version && isEligible(slot));
  const open = [...store.nodes.values()].filter(
    (node) => node.status === "ready" && node.schedulingEligibility === "eligible",
  );
  const room = open.find((node) => misfit(node, [...jobsOn(store, node), job]) === undefined);
  if (room && slots.length < wanted)
    yield ["jobs run", `job ${id} has ${slots.length} allocations, although ${room.name} has room`];
  if (room && outdated !== undefined)
    yield ["newest version", `${describeAllocation(store, outdated)} is not at v${version}`];
}
