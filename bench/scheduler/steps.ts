import { AllocMetric, defaultSchedulerConfiguration, type Job, newEvaluation, UpdateStrategy } from "#core/model";
import { BlockedEvaluations, checkPlanInSteps } from "#core/pipeline";
import type { Decision } from "#core/scheduler";
import { empty } from "#core/schema";
import { type Store, UsageChanges } from "#core/store";
import type { RegionBook } from "#test/models";
import { report } from "../ratio.ts";
import {
  decide,
  entriesOf,
  fillerOf,
  jobOf,
  NODE_SIZE,
  regionOf,
  run,
  scheduling,
  spreadOver,
  verify,
} from "./region.ts";
import { threadMs } from "./thread-time.ts";

const NODES = 10_000;
const RUNS = 5;
const STEP_MS_MAX = 20;

/**
 * Measures the longest step of evaluations on 10,000 nodes that run 100,000 allocations. A server pauses between the
 * steps, so the longest one determines how long a request may have to wait.
 */
export function schedulerSteps(): boolean {
  const book = busyRegion();
  const results = [...services(book), ...evictions(book), ...systemJobs(book), measureWaiting(book.store)];
  return results.every((isMet) => isMet);
}

function busyRegion(): RegionBook {
  const book = regionOf(NODES, 75);
  const { preemptionConfig, ...rest } = defaultSchedulerConfiguration();
  const configuration = { ...rest, preemptionConfig: { ...preemptionConfig, serviceSchedulerEnabled: true } };
  book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
  for (let number = 0; number < 100; number++) run(book, fillerOf(number, 3000), 1000);
  return book;
}

function* services(book: RegionBook): Generator<boolean> {
  const hostname = "${attr.unique.hostname}";
  const constraints = [{ lTarget: hostname, operand: "regexp", rTarget: "^host-[1-5]" }];
  yield measure(book, "1000 instances", jobOf(1000, 50), 1000);
  yield measure(book, "1000 instances with a pattern for host names", jobOf(1000, 50, { constraints }), 1000);
  yield measure(
    book,
    "1000 instances spread over racks",
    jobOf(1000, 50, { spreads: spreadOver("${meta.rack}") }),
    1000,
  );
  yield measure(book, "1000 instances spread over hosts", jobOf(1000, 50, { spreads: spreadOver(hostname) }), 1000);
  run(book, jobOf(1000, 50), 1000);
  yield measure(book, "1000 instances that are replaced", jobOf(1000, 60), 1000);
}

function* evictions(book: RegionBook): Generator<boolean> {
  const important = { id: "important", priority: 80 };
  yield measure(book, "1000 instances that evict others", jobOf(1000, 9000, important), 1000);
  yield measure(book, "1000 instances that are too large", jobOf(1000, 2 * NODE_SIZE, important), 0);
  const system = jobOf(1, 4000, { id: "important-system", priority: 80, type: "system" });
  yield measure(book, "a system job that evicts others", system, NODES);
}

function* systemJobs(book: RegionBook): Generator<boolean> {
  const system = { id: "system", type: "system" };
  run(book, jobOf(1, 50, system), NODES);
  yield measure(book, "a system job that runs everywhere", jobOf(1, 50, system), 0);
  yield measure(book, "a system job that is updated in place", jobOf(1, 50, { ...system, priority: 51 }), 0);
  const changed = jobOf(1, 60, system);
  yield measure(book, "a system job that is replaced at once", changed, NODES);
  yield measure(book, "a system job that is stopped", { ...changed, stop: true }, 0);
  const update = empty(UpdateStrategy, { maxParallel: 1 });
  const rolling = { ...changed, taskGroups: (changed.taskGroups ?? []).map((group) => ({ ...group, update })) };
  yield measure(book, "a system job that replaces one node", rolling, 1);
  // Every evaluation of a system job compares all its nodes, however few of them change.
  const values = Array.from({ length: RUNS }, () => blockingMs(() => decide(book.store, rolling)));
  report({ name: "a system job that replaces one node, all steps in ms", values });
}

/** Does what a worker and the plan applier do for an evaluation, and pauses where they do. */
function* evaluating(store: Store, job: Job): Generator<undefined, Decision, undefined> {
  const decision = yield* scheduling(store, job);
  yield;
  const inFlight = new UsageChanges(store.nodes);
  const { taken } = yield* checkPlanInSteps(store, decision, inFlight);
  for (const { node, usage } of taken) inFlight.take(node, usage);
  for (const entries = entriesOf(store, decision); !entries.next().done; ) yield;
  return decision;
}

function measure(book: RegionBook, name: string, job: Job, placed: number): boolean {
  book.register(job);
  const values = Array.from({ length: RUNS }, () => {
    const steps = evaluating(book.store, job);
    const last: { step?: IteratorResult<undefined, Decision> } = {};
    let longestMs = 0;
    while (!last.step?.done)
      longestMs = Math.max(
        longestMs,
        blockingMs(() => (last.step = steps.next())),
      );
    verify(book.store, last.step.value, placed);
    return longestMs;
  });
  return report({ name: `${name}, longest step in ms`, values, atMost: STEP_MS_MAX });
}

function blockingMs(work: () => void): number {
  const beginMs = threadMs();
  work();
  return threadMs() - beginMs;
}

/** Measures how long it takes to find out that the end of 250 allocations helps none of 1000 waiting jobs. */
function measureWaiting(store: Store): boolean {
  const blocked = new BlockedEvaluations();
  for (let number = 0; number < 1000; number++) {
    const job = jobOf(1, 2 * NODE_SIZE, { id: `waiting-${number}`, priority: 80 });
    store.putJob(job);
    const failedTgAllocs = { web: empty(AllocMetric, { nodesExhausted: NODES }) };
    const known = { status: "blocked", failedTgAllocs, snapshotIndex: store.lastIndex } as const;
    blocked.block(newEvaluation(job, "queued-allocs", { id: job.id, nowMs: 0 }, known), store);
  }
  const values = Array.from({ length: RUNS }, (_, round) => {
    const nodes = new Set(Array.from({ length: 250 }, (_, at) => at * (round + 1)));
    return blockingMs(() => {
      const woken = blocked.unblock({ index: store.lastIndex + round + 1, nodes, jobs: new Set() }, store);
      if (woken.length > 0) throw new Error(`${woken.length} jobs were scheduled again`);
    });
  });
  return report({ name: "250 ended allocations with 1000 waiting jobs, ms", values, atMost: STEP_MS_MAX });
}
