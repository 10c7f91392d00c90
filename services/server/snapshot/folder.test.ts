import { appendFileSync, mkdtempSync, readdirSync, rmSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { realClock } from "#test/clients";
import { SnapshotFolder } from "./mod.ts";

const KIB = 1024;
const signal = new AbortController().signal;
let path = "";
beforeEach(() => (path = mkdtempSync(join(tmpdir(), "drover-snapshots-"))));
afterEach(() => rmSync(path, { recursive: true, force: true }));

/** Creates pieces that are filled with their own number. */
function* pieces(count: number, bytes: number): Generator<Uint8Array> {
  for (let piece = 0; piece < count; piece++) yield new Uint8Array(bytes).fill(piece);
}

const position = (index: number) => ({ index, term: 1 });
const name = (index: number) => `${String(index).padStart(16, "0")}-0000000000000001.snap`;

/** Reads the complete content of the newest snapshot. */
function newest(folder: SnapshotFolder): Buffer {
  const [latest] = folder.list();
  const content = latest && folder.read(latest);
  if (!content?.ok) throw new Error("there is no snapshot");
  return Buffer.concat([...content.value.pieces]);
}

describe("a folder of snapshots", () => {
  it("returns the same content with its length and hash", async () => {
    const folder = new SnapshotFolder(path, realClock);
    const written = await folder.write(position(7), pieces(20, 200 * KIB), signal);
    expect(written).toMatchObject({ ok: true, value: { file: name(7), bytes: 20 * 200 * KIB + 32 } });
    expect(newest(folder).equals(Buffer.concat([...pieces(20, 200 * KIB)]))).toBe(true);
    const [latest] = folder.list();
    expect(latest && folder.read(latest)).toMatchObject(written);
  });

  it("yields to the event loop every few milliseconds", async () => {
    const now = { ms: 0, sliceMs: 0, longestMs: 0 };
    const clock = { nowMs: () => now.ms, monotonicMs: () => now.ms };
    let isWritten = false;
    const turn = (): void => {
      now.sliceMs = 0;
      if (!isWritten) setImmediate(turn);
    };
    turn();
    function* slow(): Generator<Uint8Array> {
      for (let piece = 0; piece < 100; piece++) {
        now.ms++;
        now.longestMs = Math.max(now.longestMs, ++now.sliceMs);
        yield new Uint8Array(10);
      }
    }
    await new SnapshotFolder(path, clock).write(position(1), slow(), signal);
    isWritten = true;
    expect(now.longestMs).toBeLessThanOrEqual(8);
  });

  it("keeps the newest two, and removes the remains of interrupted writes at the start", async () => {
    writeFileSync(join(path, `${name(9)}.tmp`), "half");
    const folder = new SnapshotFolder(path, realClock);
    expect(readdirSync(path)).toEqual([]);
    for (const index of [1, 2, 3]) await folder.write(position(index), pieces(1, 10), signal);
    expect(folder.list().map(({ index }) => index)).toEqual([3, 2]);
    expect(readdirSync(path)).toHaveLength(2);
  });

  it("leaves no files after an aborted write", async () => {
    const folder = new SnapshotFolder(path, realClock);
    const abort = new AbortController();
    function* endless(): Generator<Uint8Array> {
      for (let piece = 0; ; piece++) {
        if (piece === 10) abort.abort();
        yield new Uint8Array(KIB * KIB);
      }
    }
    const written = await folder.write(position(1), endless(), abort.signal);
    expect(written).toMatchObject({ ok: false, failure: { code: "cancelled" } });
    expect(readdirSync(path)).toEqual([]);
  });

  it("returns advice when the disk is full, and leaves no files", async () => {
    const folder = new SnapshotFolder(path, realClock);
    symlinkSync("/dev/full", join(path, `${name(1)}.tmp`));
    const written = await folder.write(position(1), pieces(1, 10), signal);
    const message = `snapshot ${join(path, name(1))}.tmp: ENOSPC: no space left on device, write`;
    expect(written).toMatchObject({ ok: false, failure: { code: "io", message } });
    expect(written).toMatchObject({ failure: { hint: expect.stringContaining("make room") } });
    expect(readdirSync(path)).toEqual([]);
  });

  it("does not hand out the last part of a damaged file", async () => {
    const folder = new SnapshotFolder(path, realClock);
    await folder.write(position(1), pieces(3, 10), signal);
    expect(await folder.readChunk(name(1), 40, 22)).toHaveLength(22);
    writeFileSync(join(path, name(1)), "x", { flag: "r+" });
    expect(await folder.readChunk(name(1), 40, 22)).toBeUndefined();
  });

  it("detects damaged and missing bytes", async () => {
    const folder = new SnapshotFolder(path, realClock);
    await folder.write(position(1), pieces(3, 10), signal);
    appendFileSync(join(path, name(1)), "x");
    expect(() => newest(folder)).toThrow(`${name(1)} is damaged: its checksum does not match`);
    truncateSync(join(path, name(1)), 5);
    expect(() => newest(folder)).toThrow("is damaged");
  });
});
