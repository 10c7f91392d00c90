import { expect, test } from "vitest";
import { refusingFloods } from "./floods.ts";

class Socket {
  destroyed = false;
  readonly destroy = (): boolean => (this.destroyed = true);
  readonly emit = this.destroy;
  readonly removeAllListeners = (): void => undefined;
}

test.each([
  ["requests", null, 16, 3000],
  ["tiny chunks", new Uint8Array(1), 2000, 40_000],
])("many connections share one limit on %s, which spares ordinary callers", (_, piece, each, parsedMax) => {
  const later: (() => void)[] = [];
  class Message {
    readonly socket = new Socket();
    readonly removeAllListeners = () => ({ resume: () => undefined });
    push(_piece: Uint8Array | null): boolean {
      return true;
    }
  }
  refusingFloods(Message, (run) => later.push(run));
  let parsed = 0;
  const survives = (count: number): boolean => {
    const message = new Message();
    for (let at = 0; at < count && !message.socket.destroyed; at++, parsed++) message.push(piece);
    return !message.socket.destroyed;
  };
  for (let connection = 0; connection < 1000; connection++) survives(each);
  expect(parsed).toBeLessThan(parsedMax);
  expect(survives(1)).toBe(true);
  for (const run of later.splice(0)) run();
  expect(survives(each)).toBe(true);
});
