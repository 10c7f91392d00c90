import { expect, test } from "vitest";
import { Store } from "#core/store";
import { sampleJob } from "#test/models";
import { jobBytesMax } from "./job-limits.ts";

test("while the heap is full, only a namespace that uses little gets new jobs", () => {
  const store = new Store();
  store.putJob(sampleJob({ namespace: "large", meta: { text: "x".repeat(1_000_000) } }));
  store.putJob(sampleJob({ namespace: "small" }));
  const haveRoom = (used_heap_size: number): boolean[] => {
    const bytesMax = jobBytesMax({ heap_size_limit: 10_000_000, used_heap_size });
    return ["large", "small"].map((namespace) => store.jobSizes.hasRoom(namespace, "job", bytesMax));
  };
  expect(haveRoom(8_000_000)).toEqual([true, true]);
  expect(haveRoom(9_000_000)).toEqual([false, true]);
});
