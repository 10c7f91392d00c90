import type { ServerResponse } from "node:http";
import type { Timers } from "#core/base";

/** A caller that reads nothing of a long answer for this time is cut off, because the answer holds shared memory. */
const STALLED_READER_MS = 60_000;
/** A longer answer is sent in parts of this size, so that the progress of its reader can be seen. */
export const ANSWER_PART_BYTES = 64 * 1024;

export function* partsOfAnswer(body: Buffer): Generator<Buffer> {
  for (let at = 0; at < body.length; at += ANSWER_PART_BYTES) yield body.subarray(at, at + ANSWER_PART_BYTES);
}

/** Ends a response whose reader stalls. The timeout of a socket would not do, because tunnelled connections have none. */
export function cutOffStalledReader(response: ServerResponse, timers: Timers): void {
  if (response.destroyed) return;
  const wait = () => timers.after(STALLED_READER_MS, () => response.destroy());
  let timer = wait();
  response.once("close", () => timer.cancel());
  response.on("drain", () => {
    timer.cancel();
    timer = wait();
  });
}
