import { expect, test } from "vitest";
import { ok } from "#core/base";
import { GroupExplanation, JobExplanation, RegionProgress, RolloutProgress } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { followRollout } from "./follow-rollout.ts";

test("explains only once why the region that is deploying cannot place its allocations", async () => {
  const written: string[] = [];
  const write = (text: string): void => void written.push(text);
  let polls = 0;
  const progress = (): RolloutProgress => {
    const status = polls++ < 20 ? "running" : "successful";
    return empty(RolloutProgress, { regions: [empty(RegionProgress, { region: "us", status, isAnswering: true })] });
  };
  const why = empty(JobExplanation, { groups: [empty(GroupExplanation, { group: "front", unplaced: 2 })] });
  const context = {
    program: "drover",
    io: { out: write, err: write },
    signal: new AbortController().signal,
    nowMs: () => 0,
    sleep: () => Promise.resolve(),
    api: { read: () => Promise.resolve(ok(progress())), inRegion: () => ({ read: () => Promise.resolve(ok(why)) }) },
  };
  expect(await followRollout(context as unknown as Context, { namespace: "default", jobId: "web" }, false)).toBe(0);
  expect(written.filter((text) => text.includes("cannot place"))).toEqual([
    expect.stringContaining('Region us cannot place all allocations.\nTask Group "front" (2 without a place)'),
  ]);
});
