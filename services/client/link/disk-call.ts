import { failure, FailureError, orThrow } from "#core/base";
import { type AnswerFrame, CallUp, DiskRequest, fromWireFailure } from "#core/rpc";
import { decodeBinary, encodeBinary } from "#core/wire";
import { type ByteStream, reasonOf } from "./connection.ts";

/** Sends a request, and reads the answer only as fast as the caller takes it. */
export async function* callForDisk(
  stream: ByteStream,
  request: DiskRequest,
  signal: AbortSignal,
): AsyncGenerator<AnswerFrame> {
  const cancel = (): void => stream.cancel();
  signal.addEventListener("abort", cancel);
  // Ignore the error that cancelling the stream emits after the loop below has ended.
  stream.on("error", () => undefined);
  try {
    stream.write(Buffer.from(encodeBinary(DiskRequest, request)));
    for await (const bytes of stream as AsyncIterable<Buffer>) {
      const message = orThrow(decodeBinary(CallUp, bytes));
      if (message.failure) throw new FailureError(fromWireFailure(message.failure));
      if (message.frame) yield message.frame;
    }
  } catch (error) {
    if (error instanceof FailureError) throw error;
    throw new FailureError(failure("unavailable", `the connection to the server broke: ${reasonOf(error as Error)}`));
  } finally {
    signal.removeEventListener("abort", cancel);
    cancel();
  }
}
