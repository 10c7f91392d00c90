import { err, ok, type Result } from "#core/base";
import type { JobValidation } from "#core/jobspec";
import { Job, type Namespace } from "#core/model";
import { any, struct } from "#core/schema";
import { decodeJson, encodeBinary, parseJson } from "#core/wire";
import { type AdmissionContext, check } from "./admission.ts";
import type { NodeDrivers } from "./plugin-drivers.ts";

/** The maximum size of a log entry. */
const ENTRY_BYTES_MAX = 1024 * 1024;

const Body = struct("JobBody", { job: any(1) });

/** A large job to check, as the text of the request that contains it. */
export interface CheckRequest {
  readonly body: string;
  readonly context: AdmissionContext;
  readonly namespaces: readonly Namespace[];
  readonly nodePools: readonly string[];
  /** The node pools whose jobs may use `memory_max`. */
  readonly oversubscribedPools: readonly string[];
  readonly drivers: NodeDrivers;
  /** Whether the caller needs the job itself, in binary form, and not only its problems. */
  readonly wantsJob: boolean;
}

/** The answer of the process that checks jobs. */
export interface CheckedJob extends Pick<JobValidation, "errors" | "errorText" | "warnings"> {
  readonly hint: string | undefined;
  readonly job: Uint8Array | undefined;
}

export function checkText(request: CheckRequest, newId: () => string): Result<CheckedJob> {
  const { body, context, namespaces, nodePools, oversubscribedPools, drivers, wantsJob } = request;
  const parsed = parseJson(body);
  const decoded = parsed.ok ? decodeJson(Body, parsed.value) : parsed;
  if (!decoded.ok) return decoded;
  const checked = check(decoded.value.job, context, {
    newId,
    namespace: (name) => namespaces.find((each) => each.name === name),
    hasNodePool: (name) => nodePools.includes(name),
    allowsOversubscription: (pool) => oversubscribedPools.includes(pool),
    drivers: () => drivers,
  });
  if (!checked.ok) return checked;
  const { errors, errorText, warnings, job, hint } = checked.value;
  const bytes = wantsJob && errorText === "" ? encodeBinary(Job, job) : undefined;
  if (bytes !== undefined && bytes.length > ENTRY_BYTES_MAX)
    return err("too_large", "the write is larger than 1 MiB, the maximum size of a log entry", {
      hint: "split it into several jobs",
    });
  return ok({ errors, errorText, warnings, hint, job: bytes });
}
