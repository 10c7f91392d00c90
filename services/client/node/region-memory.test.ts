import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished, test, expect } from "vitest";
import type { AllocationBatch, Lease } from "#client/link";
import { err, ok, orThrow, type Result } from "#core/base";
import { MemoryLogger } from "#test/clients";
import { sampleNode } from "#test/models";
import { RegionMemory } from "./region-memory.ts";

const first = { regionId: "first", index: 10, restoreIndex: 0 };

test("a failed write is retried with the next allocation list, and the error is logged once", () => {
  const parent = mkdtempSync(join(tmpdir(), "drover-region-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const folder = join(parent, "state");
  const logger = new MemoryLogger();
  const opened = RegionMemory.open(folder, logger);
  if (!opened.ok) throw new Error(opened.failure.message);
  opened.value.ended(new Set(), [], first, 0);
  opened.value.ended(new Set(), [], first, 0);
  expect(logger.lines).toEqual([expect.stringContaining("the state of the region cannot be written")]);
  mkdirSync(folder);
  opened.value.ended(new Set(), [], first, 0);
  expect(existsSync(join(folder, "region.json"))).toBe(true);
});

/** Returns the allocations that end when a restarted agent meets servers that do not know its node. */
function endedAfter(before: Partial<AllocationBatch>, after: Partial<AllocationBatch>): readonly string[] {
  const folder = mkdtempSync(join(tmpdir(), "drover-region-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const open = (): RegionMemory => orThrow(RegionMemory.open(folder, new MemoryLogger()));
  open().ended(new Set(), [], { ...first, ...before }, 0);
  const memory = open();
  memory.met({ heartbeatTtlMs: 1000, known: false });
  return memory.ended(new Set(), ["a"], { ...first, index: 30, ...after }, 20);
}

test("the allocations of a node end if its region has removed it", () => {
  expect(endedAfter({}, {})).toEqual(["a"]);
  expect(endedAfter({}, { nodeRemovalIndex: 25 })).toEqual(["a"]);
  expect(endedAfter({ restoreIndex: 5 }, { restoreIndex: 5 })).toEqual(["a"]);
});

test.each([
  ["has another id", {}, { regionId: "second" }],
  ["was restored from a snapshot", {}, { restoreIndex: 25 }],
  ["runs on an old copy of its data", {}, { index: 20 }],
  ["runs on an old copy that has overtaken the node", {}, { nodeRemovalIndex: 3 }],
  ["does not report a restore index", { restoreIndex: undefined }, { restoreIndex: undefined }],
])("an unknown node keeps its allocations if the region %s", (_, before, after) => {
  expect(endedAfter(before, after)).toEqual([]);
});

const known = ok({ heartbeatTtlMs: 1000, known: true });

test.each([
  ["keeps its tasks if it was unknown and then killed", ok({ heartbeatTtlMs: 1000, known: false }), true, []],
  ["keeps its tasks if it was killed before the answer", undefined, true, []],
  ["keeps its tasks if the answer was lost", err("unavailable", "away"), false, []],
  ["ends unlisted tasks if it was known", known, true, ["a"]],
])("after a restore, a node %s", async (_, answer: Result<Lease> | undefined, isKilled, ended) => {
  const folder = mkdtempSync(join(tmpdir(), "drover-region-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const open = (): RegionMemory => orThrow(RegionMemory.open(folder, new MemoryLogger()));
  let memory = open();
  const register = (call: () => Promise<Result<Lease>>) =>
    memory.observing({ register: call, heartbeat: call }).register(sampleNode(1), new AbortController().signal);
  memory.ended(new Set(), [], first, 0);
  if (answer) await register(() => Promise.resolve(answer));
  else void register(() => new Promise(() => {}));
  if (isKilled) memory = open();
  await register(() => Promise.resolve(known));
  expect(memory.ended(new Set(), ["a"], { ...first, index: 30, restoreIndex: 25 }, 20)).toEqual(ended);
  expect(open().ended(new Set(), ["b"], { ...first, index: 50, restoreIndex: 45 }, 40)).toEqual(["b"]);
});
