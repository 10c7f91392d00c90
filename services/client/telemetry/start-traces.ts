import type { Clock } from "#core/base";
import { type Allocation, lastFailure } from "#core/model";
import { groupOf } from "#core/store";
import { parseTraceParent, RecentMap, type TraceContext, type Tracer } from "#core/telemetry";
import type { AllocReport } from "#client/alloc";

/** The traces of at least this many recent allocations are remembered. */
const STARTS_CAPACITY = 1024;

interface Start {
  /** The span of the evaluation that has placed the allocation. */
  readonly parent: TraceContext;
  readonly receivedAtMs: number;
  /** The spans of the tasks that have not started yet. */
  readonly tasks: Map<string, TraceContext>;
}

/** Continues the trace of an evaluation on the node: from the arrival of an allocation until each of its tasks runs. */
export class StartTraces {
  readonly #tracer: Tracer;
  readonly #clock: Clock;
  readonly #starts = new RecentMap<string, Start>(STARTS_CAPACITY);

  constructor(tracer: Tracer, clock: Clock) {
    this.#tracer = tracer;
    this.#clock = clock;
  }

  received({ id, job, taskGroup }: Allocation, traceParent: string | undefined): void {
    const parent = parseTraceParent(traceParent);
    if (!parent || !job) return;
    const starting = (groupOf(job, taskGroup)?.tasks ?? []).filter(({ lifecycle }) => lifecycle?.hook !== "poststop");
    const tasks = new Map(starting.map(({ name }) => [name, this.#tracer.contextUnder(parent)]));
    this.#starts.set(id, { parent, receivedAtMs: this.#clock.monotonicMs(), tasks });
  }

  /** Records the span of a hook that has ended. `task` is empty for a hook of the whole allocation. */
  hookEnded(allocId: string, task: string, hook: string, startMs: number, isOk: boolean): void {
    const start = this.#starts.get(allocId);
    const parent = task === "" && start?.tasks.size ? start.parent : start?.tasks.get(task);
    if (!parent) return;
    const [context, attributes] = [this.#tracer.contextUnder(parent), { "drover.allocation.id": allocId }];
    this.#tracer.finish({ context, name: `prepare ${hook}`, startMs, attributes, error: isOk ? undefined : "failed" });
  }

  reported({ allocation, taskStates }: AllocReport): void {
    const start = this.#starts.get(allocation.id);
    if (!start?.tasks.size) return;
    for (const [task, state] of Object.entries(taskStates)) {
      const context = start.tasks.get(task);
      if (!context || state.state === "pending") continue;
      start.tasks.delete(task);
      const attributes = {
        "drover.namespace": allocation.namespace,
        "drover.job.id": allocation.jobId,
        "drover.allocation.id": allocation.id,
        "drover.node.id": allocation.nodeId,
        "drover.task": task,
      };
      const failure = lastFailure({ [task]: state });
      const error = state.startedAtMs ? undefined : (failure?.event.type ?? "stopped before its start");
      this.#tracer.finish({ context, name: "start task", startMs: start.receivedAtMs, attributes, error });
    }
  }
}
