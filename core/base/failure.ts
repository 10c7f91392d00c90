/** The kinds of operational errors. Agents send each other these codes, so nobody has to interpret messages. */
export const failureCodes = [
  "invalid",
  "bad_request",
  "not_found",
  "conflict",
  "denied",
  "unauthenticated",
  "method_not_allowed",
  "unsupported_media",
  "too_large",
  "too_many",
  "no_leader",
  "no_path",
  "unavailable",
  "timeout",
  "cancelled",
  "enterprise_only",
  "not_built",
  "io",
  "corrupt",
  "internal",
] as const;

export type FailureCode = (typeof failureCodes)[number];

/** A position in a file that the user wrote. Lines and columns count from 1. */
export interface Place {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** An operational error, returned as a value instead of thrown. `message` is the text that Nomad's API shows. */
export interface Failure {
  readonly code: FailureCode;
  readonly message: string;
  readonly cause?: Failure | Error | undefined;
  /** Names the field of the input that is wrong, spelt as in the input. */
  readonly field?: string | undefined;
  readonly place?: Place | undefined;
  /** Says what the user can do. It is shown as `hint: …` and is never part of a response body of Nomad's API. */
  readonly hint?: string | undefined;
}

export type FailureExtra = Pick<Failure, "cause" | "field" | "place" | "hint">;

export type Result<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly failure: Failure };

export function ok<T>(value: T): Result<T> {
  return { ok: true, value };
}

export function err(code: FailureCode, message: string, extra?: FailureExtra): { ok: false; failure: Failure } {
  return { ok: false, failure: failure(code, message, extra) };
}

export function failure(code: FailureCode, message: string, extra?: FailureExtra): Failure {
  return { code, message, ...extra };
}

/** The failure for a region without a leader. Tools for Nomad recognize its message and retry their request. */
export const noLeader = err("no_leader", "No cluster leader");

/** Carries a `Failure` through a rejected promise or out of deeply nested parser calls. `failureOf` unwraps it. */
export class FailureError extends Error {
  override readonly name = "FailureError";
  readonly failure: Failure;

  constructor(reason: Failure) {
    super(reason.message);
    this.failure = reason;
  }
}

/** Returns the value of a result, or throws its failure. It is for code that cannot return a `Result`, such as a generator. */
export function orThrow<T>(result: Result<T>): T {
  if (!result.ok) throw new FailureError(result.failure);
  return result.value;
}

/** Runs `work`, and turns a `FailureError` that it throws into a failed result. Other errors are not caught. */
export function resultOf<T>(work: () => T): Result<T> {
  try {
    return ok(work());
  } catch (error) {
    if (error instanceof FailureError) return { ok: false, failure: error.failure };
    throw error;
  }
}

/** Returns the `Failure` inside a thrown value. Any other error becomes the cause of an `internal` failure. */
export function failureOf(thrown: unknown): Failure {
  if (thrown instanceof FailureError) return thrown.failure;
  if (thrown instanceof Error) return failure("internal", thrown.message, { cause: thrown });
  return failure("internal", String(thrown));
}

/** Returns the message of a failure and its hint, if it has one, as a single line. */
export function messageWithHint({ message, hint }: Failure): string {
  return [message, hint].filter(Boolean).join("; ");
}

type RetryClass = "never" | "later" | "elsewhere";

/** Defines the HTTP status of each code, and whether trying again can help. */
const meanings: Readonly<Record<FailureCode, { readonly status: number; readonly retry: RetryClass }>> = {
  invalid: { status: 500, retry: "never" },
  bad_request: { status: 400, retry: "never" },
  not_found: { status: 404, retry: "never" },
  conflict: { status: 409, retry: "never" },
  denied: { status: 403, retry: "never" },
  unauthenticated: { status: 401, retry: "never" },
  method_not_allowed: { status: 405, retry: "never" },
  unsupported_media: { status: 415, retry: "never" },
  too_large: { status: 413, retry: "never" },
  too_many: { status: 429, retry: "later" },
  no_leader: { status: 500, retry: "later" },
  no_path: { status: 500, retry: "elsewhere" },
  unavailable: { status: 503, retry: "later" },
  timeout: { status: 504, retry: "later" },
  cancelled: { status: 499, retry: "never" },
  enterprise_only: { status: 501, retry: "never" },
  not_built: { status: 501, retry: "never" },
  io: { status: 500, retry: "later" },
  corrupt: { status: 500, retry: "never" },
  internal: { status: 500, retry: "never" },
};

export function httpStatus(code: FailureCode): number {
  return meanings[code].status;
}

export function retryClass(code: FailureCode): RetryClass {
  return meanings[code].retry;
}
