import type { Evaluation } from "#core/model";
import { RecentMap, type TraceContext, type Tracer } from "#core/telemetry";

/** The number of writes, evaluations and deployments whose traces are remembered at least. */
const LINKS_CAPACITY = 16_384;

/**
 * Connects evaluations with the traces of what has caused them. The state contains nothing about traces: a request and
 * its evaluations are matched by the index of their log entry. See docs/decisions/0141-traces-are-linked-by-the-index.md.
 */
export class TraceLinks {
  readonly tracer: Tracer;
  readonly #writes = new RecentMap<number, TraceContext>(LINKS_CAPACITY);
  readonly #evaluations = new RecentMap<string, () => TraceContext>(LINKS_CAPACITY);
  readonly #deployments = new RecentMap<string, TraceContext>(LINKS_CAPACITY);

  constructor(tracer: Tracer) {
    this.tracer = tracer;
  }

  /** A request that changes nothing may answer with the index of an earlier write, so the first request counts. */
  requestWrote(index: number, context: TraceContext): void {
    if (!this.#writes.get(index)) this.#writes.set(index, context);
  }

  /**
   * Notes that a worker has taken an evaluation. Its cause is looked up only when its context is needed, which is after
   * its plan is written. Before that, the request may not have been answered yet.
   */
  evaluationBegan({ id, createIndex, previousEval, deploymentId }: Evaluation): void {
    const earlier = this.contextOf(id) ?? this.contextOf(previousEval) ?? this.#deployments.get(deploymentId);
    let context: TraceContext | undefined;
    this.#evaluations.set(id, () => (context ??= this.tracer.contextUnder(this.#writes.get(createIndex) ?? earlier)));
  }

  contextOf(evalId: string): TraceContext | undefined {
    return this.#evaluations.get(evalId)?.();
  }

  /** The later steps of a rollout continue the trace of its first step. */
  deploymentBegan(deploymentId: string, context: TraceContext): void {
    this.#deployments.set(deploymentId, context);
  }
}
