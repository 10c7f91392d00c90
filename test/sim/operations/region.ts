import { uuidFrom } from "#core/base";
import type { Command } from "#core/fsm";
import { type Deployment, type Evaluation, isSystemJob, type Job, newEvaluation } from "#core/model";
import { isMigrating, isOutOfReach, worksFromMs } from "#core/store";
import { Deployments, Maintenance } from "#server/jobs";
import { ManualLeader } from "#test/models";
import { type Instance, Machine } from "./machine.ts";
import { NODES, releaseOf } from "./scenario.ts";

const TICK_SECONDS = 2;
const TRACKED_VERSIONS = 6;

/** A real leader with simulated nodes, which runs the job `web`. */
export class Region extends ManualLeader {
  readonly machines = Array.from({ length: NODES }, (_, at) => new Machine(this, at + 1));
  readonly deployments = new Deployments(this.#ports());
  readonly maintenance = new Maintenance(this.#ports());
  onTick: () => void = () => {};

  get job(): Job | undefined {
    return this.store.job("default", "web");
  }

  get deployment(): Deployment | undefined {
    return this.store.latestDeployment("default", "web");
  }

  get slots(): readonly number[] {
    return this.store.allocations.ofJob("default", "web");
  }

  /** The number of instances that the job has if all nodes take part. */
  get wanted(): number {
    const { job } = this;
    return !job || job.stop ? 0 : releaseOf(job).count * (isSystemJob(job) ? NODES : 1);
  }

  /** The instances that really run, whatever the servers know about them. */
  get running(): Instance[] {
    return this.machines.flatMap(({ running }) => running).filter(({ jobId }) => jobId === "web");
  }

  /** Whether the servers know that an allocation serves requests. */
  works(slot: number): boolean {
    const { store } = this;
    const isHealthy = store.allocations.isLiveAt(slot) && store.allocations.healthAt(slot) === "healthy";
    return isHealthy && !isOutOfReach(store, slot) && worksFromMs(store, slot) < Infinity;
  }

  async pass(seconds: number): Promise<void> {
    for (let left = seconds; left > 0; left -= TICK_SECONDS) {
      for (const machine of this.machines) machine.tick();
      await this.clock.pass(TICK_SECONDS * 1000);
      this.onTick();
    }
  }

  evaluationOf(job: Job): Evaluation {
    return newEvaluation(job, "job-register", { id: uuidFrom(this.random), nowMs: this.clock.nowMs() });
  }

  register(job: Job): Promise<unknown> {
    const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    const known = { job, submission: null, evaluation: this.evaluationOf(job), trackedVersions: TRACKED_VERSIONS };
    return this.propose({ name: "jobRegister", payload: { ...options, ...known } });
  }

  deregister(job: Job, purge: boolean): Promise<unknown> {
    const known = { evaluation: this.evaluationOf(job), noShutdownDelay: false, trackedVersions: TRACKED_VERSIONS };
    return this.propose({ name: "jobDeregister", payload: { namespace: "default", jobId: job.id, purge, ...known } });
  }

  /** Describes the wanted allocations as `[name]version@node`, followed by the latest deployment. */
  describe(): string {
    const wanted = this.slots.filter((slot) => this.store.allocations.desiredAt(slot) === "run");
    const { deployment } = this;
    const rollout = deployment ? ` | v${deployment.jobVersion} ${deployment.statusDescription}` : "";
    return (
      wanted
        .map((slot) => this.nameOf(slot))
        .sort()
        .join(" ") + rollout
    );
  }

  nameOf(slot: number): string {
    const { store } = this;
    const { allocations, nodes } = store;
    const { columns } = allocations;
    const node = nodes.at(columns.node.get(slot))?.name.at(-1);
    const client = allocations.clientAt(slot);
    const marks = [
      client === "running" ? allocations.healthAt(slot) : client,
      client === "running" && worksFromMs(store, slot) === Infinity && "down",
      store.controlAt(slot).deploymentStatus?.canary && "canary",
      columns.isReplaced.get(slot) === 1 && "replaced",
      isMigrating(store, slot) && "migrating",
    ].filter((mark) => mark && mark !== "healthy");
    return [`[${columns.nameIndex.get(slot)}]v${allocations.jobAt(slot).version}@${node}`, ...marks].join(":");
  }

  #ports() {
    const { clock, random } = this;
    const propose = (command: Command) => this.propose(command);
    return { store: () => this.store, propose, clock, random, trackedVersions: TRACKED_VERSIONS };
  }
}
