import { type Clock, err, ok, type Result } from "#core/base";
import type { Job, JobExplanation } from "#core/model";
import type { Store } from "#core/store";
import { explainJob, type ExplainScope } from "#core/why";
import { inTurns } from "#server/worker";

/** A request to explain why a job does not run. The group and the node may be empty. */
export interface ExplainRequest {
  readonly namespace: string;
  readonly jobId: string;
  readonly group: string;
  readonly nodeId: string;
  readonly isConnected?: ExplainScope["isConnected"];
}

interface ExplainPorts {
  readonly store: Store;
  readonly clock: Clock;
  /** Resolves in a later turn of the event loop. */
  readonly nextTurn: () => Promise<void>;
  /** Aborts when nobody wants the answer any more. */
  readonly signal: AbortSignal;
  readonly jobBytesMax?: number | undefined;
}

export async function explain(question: ExplainRequest, ports: ExplainPorts): Promise<Result<JobExplanation>> {
  const { store, clock, signal, jobBytesMax } = ports;
  const job = store.job(question.namespace, question.jobId);
  if (!job) return err("not_found", "job not found", { hint: "`drover job status` lists the jobs of a namespace" });
  const scope = scopeOf(store, job, question);
  if (!scope.ok) return scope;
  // Keep the store from reusing slots until all steps are done, because the steps refer to rows by slot.
  const held = store.hold();
  const { isConnected } = question;
  const steps = untilAborted(
    explainJob(store, job, { ...scope.value, isConnected, jobBytesMax }, clock.nowMs()),
    signal,
  );
  return inTurns(steps, ports).finally(() => held[Symbol.dispose]());
}

function scopeOf({ nodes }: Store, job: Job, { group: name, nodeId }: ExplainRequest): Result<ExplainScope> {
  const groups = job.taskGroups ?? [];
  const group = groups.find((each) => each.name === name);
  if (name !== "" && !group) {
    const hint = `its groups are ${groups.map((each) => each.name).join(", ")}`;
    return err("not_found", `job ${JSON.stringify(job.id)} has no task group ${JSON.stringify(name)}`, { hint });
  }
  const node = nodes.slotOf(nodeId);
  if (nodeId !== "" && node === undefined) {
    const hint = "`drover node status -verbose` lists the complete ids of the nodes";
    return err("not_found", `node ${JSON.stringify(nodeId)} not found`, { hint });
  }
  return ok({ group, node });
}

function* untilAborted<T>(
  steps: Generator<undefined, T, undefined>,
  signal: AbortSignal,
): Generator<undefined, Result<T>, undefined> {
  for (;;) {
    if (signal.aborted) return err("cancelled", "the caller has hung up");
    const step = steps.next();
    if (step.done) return ok(step.value);
    yield;
  }
}
