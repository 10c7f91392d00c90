import { failureOfResponse } from "#core/api";
import { ok, type Result } from "#core/base";
import type { Context } from "./context.ts";

/** Passes on the body of a response until it ends or `signal` aborts. A response with an error status is a failure. */
export async function follow(
  context: Context,
  path: string,
  onChunk: (bytes: Uint8Array) => void,
  signal = context.signal,
): Promise<Result<void>> {
  const answer = await context.stream(path, signal, onChunk);
  if (!answer.ok) return answer;
  return answer.value.status < 400 ? ok(undefined) : { ok: false, failure: failureOfResponse(answer.value) };
}
