import { isDeploymentActive, type Job, ownPartOf, type RolloutRecord, targetsOf } from "#core/model";
import { behaviourOf, onlyGroup } from "../region/jobs.ts";
import { serverUnrest, type Unrest } from "../region/rest.ts";
import type { Federation, Site } from "./federation.ts";
import { rulesOf } from "./rule-checks.ts";

/** Yields the reasons why a healed federation has not converged yet. */
export function* federationUnrest(federation: Federation): Generator<Unrest, undefined> {
  const { living } = federation;
  for (const site of living) yield* regionUnrest(site);
  for (const site of living)
    for (const record of site.store.rollouts.rows.values()) yield* recordUnrest(federation, site, record);
  yield* ruleUnrest(federation);
  for (const site of living) yield* memberUnrest(federation, site);
  for (const site of living) for (const jobId of federation.scenario.jobs) yield* jobUnrest(site, jobId);
  return undefined;
}

function* regionUnrest({ name, region, store }: Site): Generator<Unrest> {
  if (!region.leader) return yield ["leader", `no server of ${name} leads`];
  // A pause can outlast the hostile phase, and a paused server may look as if it were at rest.
  for (const { host } of region.servers) if (host.agent?.isPaused) yield ["servers agree", `${host.name} is paused`];
  for (const server of region.servers) yield* serverUnrest(region, server);
  if (region.requests.unanswered > 0) yield ["requests end", `a request to ${name} has no answer`];
  for (const { node } of region.nodes)
    if (store.nodes.get(node.id)?.status !== "ready") yield ["node status", `${node.name} is not ready`];
}

function* memberUnrest({ sites }: Federation, site: Site): Generator<Unrest> {
  for (const { host, process: server } of site.region.servers)
    for (const { name, region, isLost } of sites.filter((other) => other !== site)) {
      const members = server?.membership.wan?.members.filter(({ tags }) => tags["region"] === name) ?? [];
      const ids = members.filter(({ state }) => state === "alive").map(({ tags }) => tags["id"]);
      const isComplete = isLost || region.servers.every(({ storage }) => ids.includes(storage.serverId));
      if (!isComplete || server?.federation.regions.isReachable(name) === isLost)
        yield ["members converge", `${host.name} has a wrong view of ${name}`];
    }
}

export function* ruleUnrest({ living, rules }: Federation): Generator<Unrest> {
  const holders = living.filter(({ isHolder }) => isHolder);
  const [holder] = holders;
  if (!holder || holders.length > 1) return yield ["rules converge", `${holders.length} regions are the authority`];
  const expected = rulesOf(holder.store);
  if ((rules.latest ?? expected) !== expected)
    yield ["kept writes", `the authority has "${expected}" instead of "${rules.latest}"`];
  for (const { name, store, authority } of living.filter((site) => site !== holder)) {
    if (authority?.id !== holder.authority?.id || !store.sharing.row?.cursor)
      yield ["rules converge", `${name} does not follow ${holder.name}`];
    if (rulesOf(store) !== expected) yield ["rules converge", `${name} has other rules than ${holder.name}`];
  }
}

function* recordUnrest(federation: Federation, site: Site, record: RolloutRecord): Generator<Unrest> {
  const { namespace, jobId, claims, rollout } = record;
  if (claims?.length) yield ["claims end", `${site.name} has a claim for ${jobId}`];
  if (!rollout) return;
  const where = `${jobId} v${rollout.version} in ${site.name}`;
  const hasFailed = targetsOf(rollout).some(({ status }) => status === "failed");
  for (const part of rollout.regions ?? []) {
    const isAtRest =
      !isDeploymentActive(part) || (part.status === "blocked" && hasFailed) || federation.site(part.name).isLost;
    if (!isAtRest) yield ["rollouts converge", `${where} shows ${part.name} as ${part.status}`];
  }
  const job = site.store.job(namespace, jobId);
  if (!job?.multiregion || job.stop || ownPartOf(record)?.isLeaving) return;
  for (const other of targetsOf(rollout).map(({ name }) => federation.site(name))) {
    const theirs = other.store.rollouts.get(namespace, jobId)?.rollout;
    if (other.isLost || !theirs || theirs.id === rollout.id || !federation.rollouts.remembers(other.name, rollout.id))
      continue;
    // A coordinator that has lost its data may have told only some regions of its commit.
    if (federation.rollouts.remembers(theirs.coordinator, theirs.id))
      yield ["rollouts converge", `${where} runs on, although ${other.name} has gone on to v${theirs.version}`];
  }
}

function* jobUnrest({ name, store, region }: Site, jobId: string): Generator<Unrest> {
  const { allocations, rollouts } = store;
  const job = store.job("default", jobId);
  const running: Job[] = allocations
    .ofJob("default", jobId)
    .filter((slot) => allocations.isLiveAt(slot))
    .map((slot) => allocations.jobAt(slot));
  if (store.openEvaluationsOf("default", jobId).some(({ status }) => status === "pending"))
    yield ["evaluations end", `an evaluation of ${jobId} in ${name} is pending`];
  const active = store
    .deploymentsOf("default", jobId)
    .find((each) => isDeploymentActive(each) && each.status !== "blocked");
  if (active) yield ["rollouts converge", `a deployment of ${jobId} in ${name} is ${active.status}`];
  if (!job || job.stop)
    return running.length > 0 ? yield ["stopped jobs end", `${jobId} still runs in ${name}`] : undefined;
  const { status, jobVersion } = rollouts.deploymentOf("default", jobId) ?? {};
  if (jobVersion !== job.version || (status !== "successful" && status !== "blocked") || behaviourOf(job) !== "serve")
    return;
  const wanted = job.type === "system" ? region.nodes.length : onlyGroup(job).count;
  if (running.length !== wanted || running.some(({ version }) => version !== job.version))
    yield [
      "jobs run",
      `${name} runs [${running.map(({ version }) => `v${version}`).join(" ")}] of ${jobId} instead of ${wanted} × v${job.version}`,
    ];
}
