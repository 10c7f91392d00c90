import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import { describe, expect, it } from "vitest";
import type { Timers } from "#core/base";
import { Bodies } from "./body.ts";

const MIB = 1024 * 1024;

/** Timers that run when the test says so. */
class HeldTimers implements Timers {
  readonly due = new Set<() => void>();

  after(_delayMs: number, run: () => void): { cancel: () => void } {
    this.due.add(run);
    return { cancel: () => this.due.delete(run) };
  }
}

function bodyOf(length?: number): PassThrough & IncomingMessage {
  const headers = length === undefined ? {} : { "content-length": String(length) };
  return Object.assign(new PassThrough(), { headers }) as unknown as PassThrough & IncomingMessage;
}

describe("the body of a request", () => {
  it("is returned completely", async () => {
    const body = bodyOf(10);
    const read = new Bodies(new HeldTimers()).read(body, "a", 10);
    body.write("hello");
    body.end("world");
    expect(((await read) as Buffer).toString()).toBe("helloworld");
  });

  it("is returned at once if it has already arrived, and its stream ends", async () => {
    const body = Object.assign(bodyOf(10), { complete: true });
    body.write("hello");
    body.end("world");
    expect(new Bodies(new HeldTimers()).read(body, "a", 10)).toEqual(Buffer.from("helloworld"));
    await once(body, "end");
  });

  it("is copied as it arrives, so that its chunks need not be kept", async () => {
    const [body, chunk] = [bodyOf(), Buffer.alloc(1)];
    const read = new Bodies(new HeldTimers()).read(body, "a", 10);
    for (const letter of "hello") body.emit("data", chunk.fill(letter));
    body.end();
    expect(((await read) as Buffer).toString()).toBe("hello");
  });

  it("is refused as soon as it is too large, whether or not its length was declared", async () => {
    const bodies = new Bodies(new HeldTimers());
    expect(await bodies.read(bodyOf(11), "a", 10)).toMatchObject({ status: 413 });
    const undeclared = bodyOf();
    const read = bodies.read(undeclared, "a", 10);
    undeclared.write("more than ten");
    expect(await read).toMatchObject({ status: 413 });
  });

  it("is refused when the caller hangs up before its end", async () => {
    const body = bodyOf(10);
    const read = new Bodies(new HeldTimers()).read(body, "a", 10);
    body.write("hello");
    body.destroy();
    expect(await read).toMatchObject({ status: 400, text: "the body of this request ended too early" });
  });

  it("is refused when it does not arrive in time", async () => {
    const timers = new HeldTimers();
    const read = new Bodies(timers).read(bodyOf(10), "a", 10);
    for (const run of timers.due) run();
    expect(await read).toMatchObject({ status: 408, text: "the body of this request did not arrive within 30 s" });
  });

  it("displaces a larger one while slow bodies use all memory, and needs no room if it arrives in one piece", async () => {
    const bodies = new Bodies(new HeldTimers());
    const begin = (caller: string, bytes: number) => {
      const body = bodyOf();
      body.write(Buffer.alloc(bytes));
      return { body, read: bodies.read(body, caller, 8 * MIB) };
    };
    const slow = Array.from({ length: 16 }, (_, at) => begin(`caller ${at}`, 8 * MIB));
    expect(await begin("as large", 8 * MIB).read).toMatchObject({ status: 429 });
    const whole = bodyOf(8 * MIB);
    whole.end(Buffer.alloc(8 * MIB));
    expect(await bodies.read(whole, "whole", 8 * MIB)).toHaveLength(8 * MIB);
    const small = begin("small", MIB);
    expect(await slow[0]!.read).toMatchObject({ status: 429 });
    for (const { body } of [small, ...slow]) body.end();
    expect([await small.read, await slow[1]!.read].map((body) => (body as Buffer).length)).toEqual([MIB, 8 * MIB]);
  });

  it("is refused when its caller already uses too much memory for bodies", async () => {
    const bodies = new Bodies(new HeldTimers());
    const reads = ["a", "a", "a", "b"].map((caller) => {
      const body = bodyOf();
      body.write(Buffer.alloc(6 * MIB));
      return { body, read: bodies.read(body, caller, 8 * MIB) };
    });
    expect(await reads[2]!.read).toMatchObject({ status: 429 });
    for (const { body } of reads) body.end();
    expect(await Promise.all([0, 1, 3].map(async (at) => ((await reads[at]!.read) as Buffer).length))).toEqual([
      6 * MIB,
      6 * MIB,
      6 * MIB,
    ]);
    const next = bodyOf();
    next.end(Buffer.alloc(8 * MIB));
    expect(await bodies.read(next, "a", 8 * MIB)).toHaveLength(8 * MIB);
  });
});
