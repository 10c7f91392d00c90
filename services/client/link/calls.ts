import { failureOf, orThrow, type Result } from "#core/base";
import { CallUp, CommandInput, type NodeAnswer, type OpenRequest, toWireFailure } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import type { ByteStream } from "./connection.ts";

/** Answers the requests that servers send to a node. `signal` aborts when the server no longer listens. */
export type NodeRequests = (open: OpenRequest, signal: AbortSignal) => Promise<Result<NodeAnswer>>;

/** Answers a request from a server. The answer is sent on `stream`, and ends early if the server hangs up. */
export async function answerCall(stream: ByteStream, open: OpenRequest, requests: NodeRequests): Promise<void> {
  const { requestId } = open;
  const hungUp = new AbortController();
  for (const event of ["end", "error", "close"]) stream.on(event, () => hungUp.abort());
  stream.resume();
  try {
    const answer = orThrow(await requests(open, hungUp.signal));
    stream.on("data", (bytes: Buffer) => {
      const input = decodeBinary(CommandInput, bytes);
      if (input.ok) answer.send?.(input.value);
    });
    await send(stream, { requestId }, hungUp.signal);
    for await (const { file, offset, data = null, fileEvent = "" } of answer.frames) {
      await send(stream, { frame: { file, offset, data, fileEvent } }, hungUp.signal);
      if (hungUp.signal.aborted) break;
    }
  } catch (error) {
    await send(stream, { requestId, failure: toWireFailure(failureOf(error)) }, hungUp.signal);
  }
  stream.end();
}

/** Writes a message, and resolves when the stream can take more. */
function send(stream: ByteStream, message: Partial<CallUp>, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  const bytes = encodeBinary(CallUp, empty(CallUp, message));
  if (stream.write(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))) return Promise.resolve();
  return new Promise((resolve) => {
    const done = (): void => {
      stream.removeListener("drain", done);
      signal.removeEventListener("abort", done);
      resolve();
    };
    stream.once("drain", done);
    signal.addEventListener("abort", done, { once: true });
  });
}
