import type { Evaluation } from "#core/model";
import { RecentMap, type TraceContext, type Tracer } from "#core/telemetry";

/** The traces of at least this many recent writes, evaluations and deployments are remembered. */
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

  /**
   * Records the trace of the request that wrote the entry at `index`. Only the first request is kept, because a later
   * one that changes nothing may answer with the same index.
   */
  requestWrote(index: number, context: TraceContext): void {
    if (!this.#writes.get(index)) this.#writes.set(index, context);
  }

  /**
   * Notes that a worker has taken an evaluation. Its cause is looked up only when its context is needed, which is after
   * its plan is written. An earlier lookup could miss the request that caused it, because a request's trace is
   * recorded only when the request is answered.
   */
  evaluationBegan({ id, createIndex, previousEval, deploymentId }: Evaluation): void {
    const earlier = this.contextOf(id) ?? this.contextOf(previousEval) ?? this.#deployments.get(deploymentId);
    let context: TraceContext | undefined;
    this.#evaluations.set(id, () => (context ??= this.tracer.contextUnder(this.#writes.get(createIndex) ?? earlier)));
  }

  contextOf(evalId: string): TraceContext | undefined {
    return this.#evaluations.get(evalId)?.();
  }

  /** Records the trace of the first step of a deployment, so that its later steps can continue that trace. */
  deploymentBegan(deploymentId: string, context: TraceContext): void {
    this.#deployments.set(deploymentId, context);
  }
}
