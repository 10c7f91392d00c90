import { once } from "node:events";
import { failureOf, orThrow, type Timers } from "#core/base";
import { CallUp, decodeDiskRequest, DISK_TRANSFER_MS, toShortWireFailure } from "#core/rpc";
import { empty } from "#core/schema";
import { encodeBinary } from "#core/wire";
import type { DiskRelay } from "#server/nodes";
import type { ByteStream } from "./byte-stream.ts";

/** Answers a node's call about ephemeral disks. The server reads from the old node only as fast as the caller receives. */
export async function answerDiskCall(stream: ByteStream, relay: DiskRelay, timers: Timers): Promise<void> {
  const hungUp = new AbortController();
  const { signal } = hungUp;
  const deadline = timers.after(DISK_TRANSFER_MS, () => stream.destroy());
  stream.on("error", () => undefined).once("close", () => hungUp.abort());
  const send = (message: Partial<CallUp>): boolean =>
    stream.write(Buffer.from(encodeBinary(CallUp, empty(CallUp, message))));
  try {
    const [bytes] = (await once(stream, "data", { signal })) as [Buffer];
    const request = orThrow(decodeDiskRequest(bytes));
    for await (const { file, offset, data = null, fileEvent = "" } of relay.answer(request, signal))
      if (!send({ frame: { file, offset, data, fileEvent } })) await once(stream, "drain", { signal });
  } catch (error) {
    if (stream.writable) send({ failure: toShortWireFailure(failureOf(error)) });
  }
  deadline.cancel();
  stream.end();
}
