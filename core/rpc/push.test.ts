import { expect, test } from "vitest";
import type { Job } from "#core/model";
import { decodeBinary, encodeBinary } from "#core/wire";
import { sampleJob } from "#test/models";
import { AllocationPush, type AllocationChanges, type PushedChanges, PushReader, splitPush } from "./mod.ts";

function batchOf(count: number): PushedChanges {
  const jobs = [sampleJob({ id: "a" }), sampleJob({ id: "b" })] as const;
  const common = { group: "web", placement: null, control: null, reportChecksum: null, evalId: "", deploymentId: "" };
  const times = { createIndex: 1, allocModifyIndex: 1, createTimeMs: 1, modifyTimeMs: 1 };
  const changed = Array.from({ length: count }, (_, at) => ({
    job: jobs[at % 2 === 0 ? 0 : 1],
    allocation: {
      id: `alloc-${at}`,
      nameIndex: at,
      desiredStatus: "run" as const,
      clientStatus: "pending" as const,
      ...common,
      ...times,
    },
  }));
  return { index: 7, isFull: true, regionId: "region", changed, removed: ["gone-1", "gone-2"] };
}

const summaryOf = ({ index, isFull, changed, removed }: AllocationChanges) => ({
  index,
  isFull,
  removed,
  changed: changed.map(({ id, name, job }) => [id, name, job?.id]),
});

/** Encodes and decodes messages, so that the test sees them as the receiver does. */
function sent(pushes: readonly AllocationPush[]): AllocationPush[] {
  return pushes.map((push) => {
    const back = decodeBinary(AllocationPush, encodeBinary(AllocationPush, push));
    if (!back.ok) throw new Error(back.failure.message);
    return back.value;
  });
}

function together(pushes: readonly AllocationPush[]): (AllocationChanges | undefined)[] {
  const reader = new PushReader();
  return pushes.map((push) => {
    const read = reader.read(push);
    if (!read.ok) throw new Error(read.failure.message);
    return read.value;
  });
}

test("a batch that is sent in parts arrives complete, and each message carries a job once", () => {
  const batch = batchOf(200);
  const pushes = splitPush(batch, 1_000);
  expect(pushes.length).toBeGreaterThan(3);
  for (const { jobs } of pushes) expect(jobs?.length).toBeLessThanOrEqual(2);
  const read = together(sent(pushes));
  expect(read.slice(0, -1)).toEqual(read.slice(0, -1).map(() => undefined));
  expect(summaryOf(read.at(-1) as AllocationChanges)).toEqual({
    index: 7,
    isFull: true,
    removed: batch.removed,
    changed: batch.changed
      .map(({ job, allocation: { id, nameIndex } }) => [id, `${job.id}.web[${nameIndex}]`, job.id])
      .toSorted(([, , left], [, , right]) => (left === right ? 0 : left === "a" ? -1 : 1)),
  });
});

test("a job that is larger than a message is sent only once, not with each of its allocations", () => {
  const { changed, ...batch } = batchOf(100);
  const large = ["a", "b"].map((id) => sampleJob({ id, meta: { text: "x".repeat(10_000) } })) as [Job, Job];
  const ofLarge = changed.map(({ allocation }, at) => ({ job: large[at % 2 === 0 ? 0 : 1], allocation }));
  const pushes = splitPush({ ...batch, changed: ofLarge }, 9_000);
  expect(pushes.flatMap(({ jobs }) => jobs)).toHaveLength(4);
  expect(together(sent(pushes)).at(-1)?.changed).toHaveLength(100);
});

test("an empty batch is still sent, because a node must learn that it has no allocations", () => {
  const batch = { index: 3, isFull: true, regionId: "region", nodeRemovalIndex: 0, changed: [], removed: [] };
  expect(together(sent(splitPush(batch)))).toEqual([batch]);
});

test("a finished batch leaves nothing behind in the next one", () => {
  const reader = new PushReader();
  for (const push of sent(splitPush(batchOf(4)))) reader.read(push);
  const next = reader.read(
    splitPush({ index: 8, isFull: false, regionId: "", changed: [], removed: ["x"] })[0] as AllocationPush,
  );
  expect(next).toEqual({ ok: true, value: { index: 8, isFull: false, regionId: "", changed: [], removed: ["x"] } });
});

test("an allocation whose job is missing from the message is refused", () => {
  const [push] = splitPush(batchOf(2)) as [AllocationPush];
  const read = new PushReader().read({ ...push, jobs: [] });
  expect(read).toMatchObject({ ok: false, failure: { code: "corrupt" } });
});
