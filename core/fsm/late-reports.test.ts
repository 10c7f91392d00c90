import { expect, test } from "vitest";
import { regionBook, sampleJob, sampleNode } from "#test/models";

test.each([
  ["complete", "running", "complete"],
  ["failed", "running", "failed"],
  ["failed", "pending", "failed"],
  ["unknown", "running", "running"],
] as const)("an allocation that is %s and is then reported as %s is %s", (before, reported, after) => {
  const region = regionBook([sampleNode(1)], [sampleJob()]);
  region.run();
  const slots = region.slots().slice(0, 1);
  region.report(before, slots);
  region.report(reported, slots);
  expect(slots.map((slot) => region.store.allocations.clientAt(slot))).toEqual([after]);
});
