import { ok, orThrow, Prng } from "#core/base";
import { type Job, Namespace } from "#core/model";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import type { Submitter } from "#server/jobs";
import { Violation } from "../raft/ledger.ts";
import { batchJob, behaviourOf, lastingJob, lastingJobs, periodicJob } from "./jobs.ts";
import type { Region } from "./region.ts";
import type { Handler } from "./requests.ts";
import { type Chore, oneOf, type Step } from "./scenario.ts";

export const submitter: Submitter = {
  requester: { kind: "anonymous", name: "", roles: [], policies: [], isManagement: true },
  overridesIn: () => ok(false),
  onVerdict: () => {},
};
const plainRegistration = {
  submitter,
  submission: null,
  enforceIndex: false,
  jobModifyIndex: 0,
  preserveCounts: false,
  preserveResources: false,
  evalPriority: 0,
};

/** The simulated users of a region. They send requests to random servers, and check the answers against the history. */
export class Users {
  /** The time at which the latest acknowledged write was sent. */
  lastWriteMs = 0;
  readonly #region: Region;
  readonly #random: Prng;
  #writes = 0;

  constructor(region: Region) {
    this.#region = region;
    this.#random = region.world.randomOf(`users of ${region.name}`);
  }

  perform({ kind, seed }: Step<Chore>): void {
    void this.#send(kind, this.#handlerOf(kind, new Prng(seed)));
  }

  /** Creates a namespace with a new name. If the write is acknowledged, it must be in the log exactly once. */
  async write(): Promise<void> {
    const { world, history } = this.#region;
    const [name, sentMs] = [`write-${++this.#writes}`, world.nowMs];
    const answer = await this.#send(name, ({ services }) => services.namespaces.put(empty(Namespace, { name })));
    if (answer === undefined) return;
    const { index } = answer as { index: number };
    const stored = history.store.namespaces.get(name);
    if (stored?.createIndex !== index || stored.modifyIndex !== index)
      throw new Violation(
        "acknowledged writes",
        `${name} is acknowledged at ${index}, but stored at ${stored?.createIndex}`,
      );
    this.lastWriteMs = Math.max(this.lastWriteMs, sentMs);
  }

  async read(): Promise<void> {
    const { lastIndex } = this.#region.history.store;
    const seen = await this.#send("read", ({ consensus }) => Promise.resolve(ok(consensus.store.lastIndex)));
    if (typeof seen === "number" && seen < lastIndex)
      throw new Violation(
        "consistent reads",
        `a read sees index ${seen}, although ${lastIndex} was applied before it began`,
      );
  }

  /** Submits a working version of each broken job, because the region would otherwise never settle. */
  repair(): void {
    const { history, requests } = this.#region;
    if (requests.unanswered > 0) return;
    for (const id of lastingJobs) {
      const job = history.store.job("default", id);
      if (job && !job.stop && isBroken(history.store, job))
        void this.#send("repair", this.#register(lastingJob(id, this.#random, false)));
    }
  }

  #handlerOf(chore: Chore, random: Prng): Handler {
    const [jobId, nodeId, isOn] = [
      oneOf(lastingJobs, random),
      oneOf(this.#region.nodes, random).node.id,
      random.below(2) === 0,
    ];
    const drainSpec = random.below(3) === 0 ? null : { deadlineNs: 5e9, ignoreSystemJobs: isOn };
    switch (chore) {
      case "deploy":
        return this.#register(lastingJob(jobId, random, true));
      case "batch":
        return this.#register(batchJob(`batch-${random.next().toString(36)}`, 1 + random.below(3), 1400));
      case "periodic":
        return this.#register(periodicJob());
      case "stop":
        return ({ services }) =>
          services.jobs.deregister({
            namespace: "default",
            jobId,
            purge: isOn,
            evalPriority: 0,
            noShutdownDelay: false,
          });
      case "drain":
        return ({ services }) =>
          services.nodeChanges.drain(nodeId, { nodeId, drainSpec, markEligible: true, meta: null }, "");
      case "eligibility":
        return ({ services }) => services.nodeChanges.setEligibility(nodeId, isOn ? "eligible" : "ineligible");
      case "collect":
        return ({ scheduling }) => scheduling.leader.collectGarbage();
    }
  }

  #register(job: object): Handler {
    return async ({ services: { jobs } }) => {
      const admitted = orThrow(
        await jobs.admit(job, { region: this.#region.name, namespace: "default", team: "" }, ""),
      );
      return jobs.register({ ...plainRegistration, ...admitted });
    };
  }

  /** Sends a request to a random running server. Resolves with the answer, or with undefined if the request fails. */
  async #send(what: string, handler: Handler): Promise<unknown> {
    const { world, requests, servers } = this.#region;
    const running = servers.flatMap((server) => server.process ?? []);
    if (running.length === 0) return undefined;
    const server = oneOf(running, this.#random);
    const answer = await requests.send(server, handler);
    world.note("user", `${what} through ${server.agent.host.name}: ${answer.ok ? "done" : answer.failure.message}`);
    if (answer.ok) world.count("answered requests");
    return answer.ok ? answer.value : undefined;
  }
}

/** Whether the tasks of a job never start, or a failed rollout has left instances of such a version in place. */
function isBroken(store: Store, job: Job): boolean {
  if (behaviourOf(job) === "never-start") return true;
  const rollout = store.latestDeployment(job.namespace, job.id);
  if (rollout?.status !== "failed" || rollout.jobVersion !== job.version) return false;
  const { allocations } = store;
  return allocations
    .ofJob(job.namespace, job.id)
    .some((slot) => allocations.isLiveAt(slot) && behaviourOf(allocations.jobAt(slot)) === "never-start");
}
