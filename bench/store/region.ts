import { orThrow, Prng, uuidFrom } from "#core/base";
import { type Command, encodeCommand, StateMachine } from "#core/fsm";
import { AllocationDetails, type ClientStatus, EphemeralDisk, type Job, Resources, TaskState } from "#core/model";
import { checkPlan, planEntries } from "#core/pipeline";
import { schedule } from "#core/scheduler";
import { empty } from "#core/schema";
import { Store } from "#core/store";
import { decodeBinary, encodeBinary } from "#core/wire";
import { startedTaskDetails } from "#test/clients";
import { sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

export const ALLOCATIONS_PER_JOB = 1000;
const ALLOCATIONS_PER_NODE = 330;
const REPORTS_PER_ENTRY = 250;
/** The number of distinct reports. They differ in their timestamps, like the reports of real tasks. */
const REPORT_VARIANTS = 4096;

/** A state that the real scheduler and state machine fill, without a log on disk. */
export class FilledRegion {
  readonly store = new Store();
  readonly #machine = new StateMachine(this.store);
  readonly #random = new Prng(5);
  readonly #startMs = Date.now();
  readonly #details = Array.from({ length: REPORT_VARIANTS }, () => this.#newDetails());

  constructor(jobs: number) {
    this.#apply({ name: "regionFound", payload: { regionId: uuidFrom(this.#random) } });
    for (let number = 0; number < (jobs * ALLOCATIONS_PER_JOB) / ALLOCATIONS_PER_NODE; number++) {
      const node = sampleNode(number, { id: uuidFrom(this.#random), datacenter: "filled" });
      this.#apply({ name: "nodeRegister", payload: { node, evaluations: [] } });
    }
  }

  /** Places the allocations of a new job and reports them as running. */
  run(jobId: string): void {
    const [random, { store }] = [this.#random, this];
    const evaluation = sampleEvaluation({ id: uuidFrom(random), jobId });
    const rules = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    this.#apply({
      name: "jobRegister",
      payload: { ...rules, job: jobOf(jobId), submission: null, evaluation, trackedVersions: 6 },
    });
    const decision = schedule(evaluation, { store, random, nowMs: this.#startMs });
    const { accepted } = checkPlan(store, decision);
    const plans = [...planEntries(store, { evaluation, decision, accepted }, random)];
    for (const payload of plans) this.#apply({ name: "planResult", payload });
    this.applyAll(this.reportsOf(jobId, "running"));
  }

  /** Returns the log entries in which the nodes report all allocations of a job. */
  reportsOf(jobId: string, clientStatus: ClientStatus): Uint8Array[] {
    const { allocations, nodes } = this.store;
    const reports = allocations.ofJob("default", jobId).map((slot) => {
      const details = this.#details[this.#random.below(REPORT_VARIANTS)] as Uint8Array;
      const report = { id: allocations.idAt(slot), clientStatus, isHealthy: null, details, services: null };
      return { nodeId: nodes.idAt(allocations.columns.node.get(slot)), reports: [report] };
    });
    const entries: Uint8Array[] = [];
    while (reports.length > 0)
      entries.push(
        this.#entryOf({
          name: "nodeReports",
          payload: { nodes: reports.splice(0, REPORTS_PER_ENTRY), evaluations: [] },
        }),
      );
    return entries;
  }

  applyAll(entries: readonly Uint8Array[]): void {
    for (const entry of entries) orThrow(this.#machine.apply(this.store.lastIndex + 1, entry).outcome);
  }

  #apply(command: Command): void {
    this.applyAll([this.#entryOf(command)]);
  }

  #entryOf(command: Command): Uint8Array {
    return encodeCommand(command, { timeMs: this.#startMs + this.store.lastIndex, seed: 1, requestId: "" });
  }

  /**
   * Returns the report of a task that starts at a random time within one hour, with a few seconds between its events.
   */
  #newDetails(): Uint8Array {
    let timeMs = this.#startMs + this.#random.below(3_600_000);
    const details = orThrow(decodeBinary(AllocationDetails, startedTaskDetails(timeMs)));
    const events = (details.taskStates?.["main"]?.events ?? []).map((event) => ({
      ...event,
      timeMs: (timeMs += this.#random.below(3000)),
    }));
    const main = empty(TaskState, { state: "running", startedAtMs: timeMs, events });
    return encodeBinary(AllocationDetails, { ...details, taskStates: { main } });
  }
}

function jobOf(id: string): Job {
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 10, memoryMb: 10 }) })];
  const group = sampleGroup({ count: ALLOCATIONS_PER_JOB, tasks, ephemeralDisk: empty(EphemeralDisk, { sizeMb: 10 }) });
  return sampleJob({ id, name: id, datacenters: ["filled"], taskGroups: [group] });
}
