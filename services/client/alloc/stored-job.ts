/** Converts jobs to and from plain JSON. Users choose the keys of a job's maps, so no key there may have a meaning. */
import { ExactNumber, objectOf } from "#core/base";
import type { Job } from "#core/model";

interface StoredJob extends Omit<Job, "payload"> {
  readonly payload: { readonly $bytes: string } | null;
  /** Says for each object with the member `literal`, in their order, whether it is an `ExactNumber` or a user's map. */
  readonly areExactNumbers?: readonly boolean[];
}

export function encodeJob(job: Job): unknown {
  const payload = job.payload && { $bytes: Buffer.from(job.payload).toString("base64") };
  const areExactNumbers: boolean[] = [];
  const stored = replaceLiterals({ ...job, payload }, (value) => {
    areExactNumbers.push(value instanceof ExactNumber);
    return undefined;
  }) as StoredJob;
  return areExactNumbers.includes(true) ? { ...stored, areExactNumbers } : stored;
}

export function decodeJob(body: unknown): Job {
  const { areExactNumbers = [], ...stored } = body as StoredJob;
  let position = 0;
  const job = replaceLiterals(stored, ({ literal }) =>
    areExactNumbers[position++] ? new ExactNumber(String(literal)) : undefined,
  ) as StoredJob;
  return { ...job, payload: job.payload && new Uint8Array(Buffer.from(job.payload.$bytes, "base64")) };
}

/** Copies a value, and lets `replace` choose a substitute for each object that has the member `literal`. */
function replaceLiterals(value: unknown, replace: (found: { readonly literal: unknown }) => unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => replaceLiterals(item, replace));
  if (typeof value !== "object" || value === null) return value;
  const substitute = "literal" in value ? replace(value) : undefined;
  return substitute ?? objectOf(Object.entries(value).map(([key, item]) => [key, replaceLiterals(item, replace)]));
}
