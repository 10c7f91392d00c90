import { Prng } from "#core/base";
import type { ClientStatus, Evaluation, Job, Node, OfferedService } from "#core/model";
import { checkPlan, planEntries } from "#core/pipeline";
import { packReport } from "#core/rpc";
import { type Decision, schedule } from "#core/scheduler";
import { readAllocation } from "#core/store";
import { type LogBook, logBook } from "./log-book.ts";
import { soundPlan } from "./plan-checker.ts";
import { sampleEvaluation } from "./samples.ts";

/**
 * A region without servers, for tests. Jobs and nodes are written as log entries, and evaluations are processed as a
 * leader would process them.
 */
export interface RegionBook extends LogBook {
  addNodes(...nodes: readonly Node[]): void;
  register(job: Job): void;
  /** Returns the decision of an evaluation for the job, without writing it. */
  decide(job?: Partial<Evaluation>): Decision;
  /** Schedules the job and writes the plan. */
  run(job?: Partial<Evaluation>): Decision;
  /** Reports the status and the services of these allocations, as their nodes would. */
  report(clientStatus: ClientStatus, slots: readonly number[], services?: readonly OfferedService[]): void;
  /** Returns the slots of a job's allocations. */
  slots(jobId?: string): number[];
  names(slots: readonly number[]): string[];
}

export function regionBook(nodes: readonly Node[] = [], jobs: readonly Job[] = [], book = logBook()): RegionBook {
  const { store } = book;
  const random = new Prng(1);
  const region: RegionBook = {
    ...book,
    addNodes(...added) {
      for (const node of added) book.apply({ name: "nodeRegister", payload: { node, evaluations: [] } });
    },
    register(job) {
      const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
      const payload = { ...options, job, submission: null, evaluation: null, trackedVersions: 6 };
      book.apply({ name: "jobRegister", payload });
    },
    decide: (known) => soundPlan(store, schedule(sampleEvaluation(known), { store, random, nowMs: book.nowMs() })),
    run(known) {
      const evaluation = sampleEvaluation(known);
      const decision = region.decide(known);
      const { accepted } = checkPlan(store, decision);
      const entries = [...planEntries(store, { evaluation, decision, accepted }, random)];
      for (const payload of entries) book.apply({ name: "planResult", payload });
      return decision;
    },
    report(clientStatus, slots, services) {
      for (const slot of slots) {
        const nodeId = store.nodes.idAt(store.allocations.columns.node.get(slot));
        const blank = { clientDescription: "", taskStates: null, deploymentStatus: null, networkStatus: null };
        const report = packReport({
          id: store.allocations.idAt(slot),
          clientStatus,
          services: services ?? null,
          ...blank,
        });
        book.apply({ name: "nodeReports", payload: { nodes: [{ nodeId, reports: [report] }], evaluations: [] } });
      }
    },
    slots: (jobId = "web") => store.allocations.ofJob("default", jobId),
    names: (slots) => slots.map((slot) => readAllocation(store, slot).alloc.name),
  };
  region.addNodes(...nodes);
  for (const job of jobs) region.register(job);
  return region;
}
