import type { Evaluation } from "#core/model";
import type { Delivery } from "#core/pipeline";
import type { ChangeSet, Store } from "#core/store";
import { type MetricName, type Reading, reading, type Telemetry, type TraceSpan } from "#core/telemetry";
import type { WorkerPorts } from "#server/worker";
import { evaluationGauges, JOB_TYPES } from "./evaluation-gauges.ts";
import type { TraceLinks } from "./trace-links.ts";

const SCHEDULER_TIMES: ReadonlyMap<string, MetricName<"summary">> = new Map(
  JOB_TYPES.map((type) => [type, `nomad.nomad.worker.invoke_scheduler.${type}`]),
);
/** The maximum number of steps in the trace of one evaluation. Without it, each further attempt would add steps. */
const STEPS_MAX = 30;

/** An evaluation that a worker holds. */
interface Work {
  readonly readyAtMs: number;
  readonly takenAtMs: number;
  stepBeganAtMs: number;
  readonly steps: Omit<TraceSpan, "context">[];
  newDeploymentId?: string;
}

/** Measures and traces the processing of evaluations during one term of a leader. */
export class SchedulingMeter {
  readonly #telemetry: Telemetry;
  readonly #links: TraceLinks | undefined;
  readonly #store: Store;
  readonly #startMs: number;
  /** The time from which a worker may take each pending evaluation. */
  readonly #readyAtMs = new Map<string, number>();
  readonly #held = new Map<string, Work>();
  #plansInFlight = 0;

  constructor(telemetry: Telemetry, links: TraceLinks | undefined, store: Store) {
    this.#telemetry = telemetry;
    this.#links = links;
    this.#store = store;
    this.#startMs = telemetry.clock.monotonicMs();
  }

  changed({ rows }: ChangeSet): void {
    for (const { table, id } of rows) {
      if (table !== "evals") continue;
      const evaluation = this.#store.evaluations.get(id);
      if (evaluation?.status !== "pending") this.#readyAtMs.delete(id);
      else this.#readyAtMs.set(id, this.#readyAt(evaluation, this.#telemetry.clock.monotonicMs()));
    }
  }

  *gauges(): Generator<Reading | undefined> {
    yield reading("nomad.nomad.plan.queue_depth", this.#plansInFlight);
    const nowMs = this.#telemetry.clock.monotonicMs();
    yield* evaluationGauges(this.#store, new Set(this.#held.keys()), (each) => this.#knownReadyAt(each) > nowMs);
  }

  /** Returns ports that behave like the given ones, and measure what a worker does with them. */
  around(ports: WorkerPorts): WorkerPorts {
    return {
      ...ports,
      dequeue: (types) => this.#dequeue(() => ports.dequeue(types)),
      stepBegan: (evaluation, step) => this.#stepBegan(evaluation, step),
      submit: (plan) => this.#submit(plan, ports),
      ack: (delivery) => {
        const { clock, metrics } = this.#telemetry;
        const startMs = clock.monotonicMs();
        ports.ack(delivery);
        metrics.recordSince("nomad.nomad.eval.ack", startMs);
        metrics.recordSince("nomad.nomad.worker.send_ack", startMs);
        this.#finish(delivery.evaluation, undefined);
      },
      nack: (delivery) => {
        ports.nack(delivery);
        this.#finish(delivery.evaluation, "the evaluation could not be finished and will be tried again");
      },
    };
  }

  #readyAt({ waitUntilMs, waitNs }: Evaluation, seenAtMs: number): number {
    const { clock } = this.#telemetry;
    return Math.max(seenAtMs + waitNs / 1e6, clock.monotonicMs() + waitUntilMs - clock.nowMs());
  }

  #knownReadyAt(evaluation: Evaluation): number {
    return this.#readyAtMs.get(evaluation.id) ?? this.#readyAt(evaluation, this.#startMs);
  }

  #dequeue(dequeue: () => Delivery | undefined): Delivery | undefined {
    const { clock, metrics } = this.#telemetry;
    const takenAtMs = clock.monotonicMs();
    const delivery = dequeue();
    if (!delivery) return undefined;
    metrics.recordSince("nomad.nomad.eval.dequeue", takenAtMs);
    metrics.recordSince("nomad.nomad.worker.dequeue_eval", takenAtMs);
    const { evaluation } = delivery;
    const readyAtMs = Math.min(takenAtMs, this.#knownReadyAt(evaluation));
    this.#held.set(evaluation.id, { readyAtMs, takenAtMs, stepBeganAtMs: takenAtMs, steps: [] });
    this.#links?.evaluationBegan(evaluation);
    return delivery;
  }

  #stepBegan({ id, type }: Evaluation, step: "schedule" | "check"): void {
    if (step === "schedule") this.#endStep(id, "wait for the scheduler", undefined);
    else this.#endStep(id, "schedule", SCHEDULER_TIMES.get(type));
  }

  #submit(plan: Parameters<WorkerPorts["submit"]>[0], ports: WorkerPorts): ReturnType<WorkerPorts["submit"]> {
    const { metrics } = this.#telemetry;
    const { evaluation, decision, verdict } = plan;
    const [work, refusedNodes] = [this.#held.get(evaluation.id), verdict.refused.size];
    if (work && decision.deployment) work.newDeploymentId = decision.deployment.id;
    this.#endStep(evaluation.id, "check plan", "nomad.nomad.plan.evaluate", { "drover.refused_nodes": refusedNodes });
    metrics.count("nomad.nomad.rpc.plan.write");
    metrics.record("nomad.nomad.plan.outstanding_apply", this.#plansInFlight++);
    const attributes = { "drover.placed": verdict.accepted.length, "drover.unplaced_groups": decision.failures.size };
    return ports.submit(plan).finally(() => {
      this.#plansInFlight--;
      if (work) metrics.recordSince("nomad.nomad.worker.submit_plan", work.stepBeganAtMs);
      this.#endStep(evaluation.id, "write plan", "nomad.nomad.plan.submit", attributes);
    });
  }

  #endStep(evalId: string, name: string, metric: MetricName<"summary"> | undefined, attributes = {}): void {
    const work = this.#held.get(evalId);
    if (!work) return;
    const [startMs, endMs] = [work.stepBeganAtMs, this.#telemetry.clock.monotonicMs()];
    if (metric) this.#telemetry.metrics.record(metric, endMs - startMs);
    if (this.#links && work.steps.length < STEPS_MAX) work.steps.push({ name, startMs, endMs, attributes });
    work.stepBeganAtMs = endMs;
  }

  #finish(evaluation: Evaluation, error: string | undefined): void {
    const work = this.#held.get(evaluation.id);
    if (!work) return;
    this.#held.delete(evaluation.id);
    const { metrics } = this.#telemetry;
    const { namespace, jobId, type, triggeredBy } = evaluation;
    // Every launch and dispatch creates a job with a new id, so these jobs are counted under their parent.
    const job = this.#store.job(namespace, jobId)?.parentId || jobId;
    const labels = { namespace, job, eval_type: type, triggered_by: triggeredBy };
    metrics.count("nomad.nomad.rpc.eval.write");
    metrics.record("nomad.nomad.broker.wait_time", work.takenAtMs - work.readyAtMs, labels);
    metrics.recordSince("nomad.nomad.broker.process_time", work.takenAtMs, labels);
    metrics.recordSince("nomad.nomad.broker.response_time", work.readyAtMs, labels);
    if (this.#links) trace(evaluation, work, error, this.#links);
  }
}

function trace(evaluation: Evaluation, work: Work, error: string | undefined, links: TraceLinks): void {
  const context = links.contextOf(evaluation.id);
  if (context && work.newDeploymentId) links.deploymentBegan(work.newDeploymentId, context);
  if (!context?.isSampled) return;
  const { tracer } = links;
  const attributes = {
    "drover.namespace": evaluation.namespace,
    "drover.job.id": evaluation.jobId,
    "drover.evaluation.id": evaluation.id,
    "drover.triggered_by": evaluation.triggeredBy,
  };
  tracer.finish({ context, name: "evaluation", startMs: work.readyAtMs, attributes, error });
  for (const step of work.steps) tracer.finish({ ...step, context: tracer.contextUnder(context) });
}
