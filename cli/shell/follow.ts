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

interface Frame {
  readonly Data?: string;
  readonly FileEvent?: string;
}

/** Matches one frame. Frames are flat JSON objects without a separator, and their strings may contain braces. */
const FRAME = /^\s*\{(?:[^"}]|"[^"\\]*(?:\\.[^"\\]*)*")*\}/;

/** Returns a function that takes the chunks of a streamed file or log, and passes on its complete frames. */
export function frameReader(onFrame: (frame: Frame) => void): (bytes: Uint8Array) => void {
  let rest = "";
  return (bytes) => {
    rest += Buffer.from(bytes).toString("latin1");
    for (let frame = FRAME.exec(rest); frame; frame = FRAME.exec(rest)) {
      rest = rest.slice(frame[0].length);
      onFrame(JSON.parse(frame[0]) as Frame);
    }
  };
}
