import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished, test, expect } from "vitest";
import type { AllocationBatch } from "#client/link";
import { orThrow } from "#core/base";
import { MemoryLogger } from "#test/clients";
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
