import { type Clock, err, ok, type Random, type Result, uuidFrom } from "#core/base";
import { type Command, dispatchFault, forceFault, type JobDispatch, type Outcome } from "#core/fsm";
import type { Store } from "#core/store";

export interface Launched {
  readonly jobId: string;
  readonly jobCreateIndex: number;
  readonly index: number;
  /** The evaluation that schedules the new job. It is empty if an earlier dispatch with the same token created the job. */
  readonly evalId: string;
}

export interface Dispatch extends Pick<JobDispatch, "namespace" | "jobId" | "payload" | "meta"> {
  readonly priority: number;
  readonly idempotencyToken: string;
  /** A string that becomes part of the id of the new job. */
  readonly idPrefix: string;
}

export interface StatePorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<{ readonly index: number; readonly outcome: Outcome }>>;
  readonly clock: Clock;
  readonly random: Random;
  /** Returns the memory that the jobs of all namespaces may use together. */
  readonly jobBytesMax?: () => number;
}

const PREFIX_LENGTH_MAX = 128;

/** Launches a periodic job now, whatever its schedule says. */
export async function forceLaunch(ports: StatePorts, namespace: string, jobId: string): Promise<Result<Launched>> {
  const job = ports.store().job(namespace, jobId);
  const fault = forceFault(job);
  if (fault !== undefined) return err("invalid", fault);
  const evaluationId = uuidFrom(ports.random);
  const launch = { namespace, jobId, launchMs: ports.clock.nowMs(), afterMs: 0, evaluationId, isForced: true };
  return written(
    ports,
    await ports.propose({ name: "periodicLaunches", payload: { launches: [launch] } }),
    evaluationId,
  );
}

/** Creates a job from a parameterized one. */
export async function dispatch(ports: StatePorts, request: Dispatch, priorityMax: number): Promise<Result<Launched>> {
  const { namespace, jobId, payload, meta, priority, idempotencyToken, idPrefix } = request;
  const job = ports.store().job(namespace, jobId);
  const fault = dispatchFault(job, request);
  if (fault !== undefined) return err("invalid", fault);
  if (!Number.isInteger(priority) || priority < 0 || priority > priorityMax)
    return err("bad_request", `job priority must be between [1, ${priorityMax}]`, { field: "Priority" });
  if (idPrefix.length > PREFIX_LENGTH_MAX || /[\s\p{Cc}]|\/\.\.?\//u.test(idPrefix)) {
    const rule = `must have at most ${PREFIX_LENGTH_MAX} characters, and no spaces, control characters, "/./" or "/../"`;
    return err("bad_request", `the template for the id ${rule}`, { field: "IdPrefixTemplate" });
  }
  const isRepeated = ports.store().dispatchedJob(namespace, jobId, idempotencyToken) !== undefined;
  const refusal = isRepeated ? undefined : ports.store().jobSizes.refusal(namespace, "job", ports.jobBytesMax?.());
  if (refusal) return refusal;
  const evaluationId = uuidFrom(ports.random);
  const seconds = Math.floor(ports.clock.nowMs() / 1000);
  const suffix = `${idPrefix === "" ? "" : `${idPrefix}-`}${seconds}-${uuidFrom(ports.random).slice(0, 8)}`;
  const payloadOfEntry = { namespace, jobId, suffix, payload, meta, priority, idempotencyToken, evaluationId };
  return written(ports, await ports.propose({ name: "jobDispatch", payload: payloadOfEntry }), evaluationId);
}

function written(
  { store }: StatePorts,
  result: Awaited<ReturnType<StatePorts["propose"]>>,
  evaluationId: string,
): Result<Launched> {
  if (!result.ok) return result;
  const { index, outcome } = result.value;
  const { id: jobId = "", createIndex: jobCreateIndex = 0 } = outcome.child ?? {};
  return ok({ jobId, jobCreateIndex, index, evalId: store().evaluations.get(evaluationId) ? evaluationId : "" });
}
