import { expect, test } from "vitest";
import { err, noLeader, ok, orThrow, Prng, uuidFrom } from "#core/base";
import { type Command, persist, restore, stateHash } from "#core/fsm";
import { Namespace, Timeline } from "#core/model";
import { empty } from "#core/schema";
import type { ChangeSet, Store } from "#core/store";
import { createTelemetry } from "#core/telemetry";
import { encodeBinary } from "#core/wire";
import { ManualTime, MemoryLogger } from "#test/clients";
import { logBook, regionBook, sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { timelineEvent } from "./describe.ts";
import { withEvidence } from "./evidence.ts";
import { TimelineRecorder, WRITTEN_BYTES_MAX } from "./recorder.ts";

const [KIB, HOUR_MS] = [1024, 3_600_000];
const all = ({ timelines }: Store): Timeline[] => [...timelines.rows.sequence()];
const bytesOf = (timelines: readonly Timeline[]): number =>
  timelines.reduce((sum, each) => sum + encodeBinary(Timeline, each).length, 0);

/** Creates a region with `count` placed allocations, whose recorder sees every entry from then on. */
function regionWith(count: number) {
  const group = sampleGroup({ count, tasks: [sampleTask({ resources: null })], ephemeralDisk: null });
  const region = regionBook([sampleNode(1)], [sampleJob({ type: "batch", taskGroups: [group] })]);
  region.run(sampleEvaluation({ type: "batch" }));
  const time = new ManualTime();
  time.adjust(region.nowMs());
  const { metrics } = orThrow(createTelemetry({}, "", { clock: time, random: new Prng(1) }));
  const leader = { isWriting: true, entryBytes: [] as number[], recorder: undefined as TimelineRecorder | undefined };
  const apply = region.machine.apply.bind(region.machine);
  region.machine.apply = (index, bytes) => {
    const applied = apply(index, bytes);
    leader.recorder?.changed(applied.changes satisfies ChangeSet);
    return applied;
  };
  const propose = async (command: Command) => {
    if (!leader.isWriting) return noLeader;
    const { outcome } = region.apply(command);
    leader.entryBytes.push(region.entries.at(-1)?.length ?? 0);
    return outcome;
  };
  const elect = (retentionMs = HOUR_MS): void => {
    leader.recorder?.stop();
    const askNode = async () => err("unavailable", "it is not connected");
    const ports = {
      store: region.store,
      propose,
      askNode,
      clock: time,
      timers: time,
      logger: new MemoryLogger(),
      metrics,
    };
    leader.recorder = new TimelineRecorder(ports, { retentionMs, logLines: 20 });
    Array.from(leader.recorder.catchUp());
  };
  elect();
  return { region, time, leader, elect };
}

test("a timeline outlives its allocation, a failed write and a snapshot, until its retention ends", async () => {
  const { region, time, leader } = regionWith(2);
  const [failed = 0, completed = 0] = region.slots();
  const id = region.store.allocations.idAt(failed);
  region.report("complete", [completed]);
  region.report("failed", [failed]);
  const nothing = { evaluationIds: [], jobs: [], nodeIds: [], deploymentIds: [] };
  region.apply({ name: "reap", payload: { ...nothing, allocationIds: [id] } });
  leader.isWriting = false;
  await time.pass(2000);
  leader.isWriting = true;
  await time.pass(5000);
  expect([region.store.allocations.slotOf(id), leader.entryBytes.length]).toEqual([undefined, 1]);
  const events = [{ type: "Placed" }, { type: "Incomplete" }, { type: "Status" }];
  expect(all(region.store)).toMatchObject([{ id, status: "failed", events }]);
  const restored = orThrow(restore([...persist(region.store)]));
  expect([all(restored), stateHash(restored)]).toEqual([all(region.store), stateHash(region.store)]);
  time.adjust(2 * HOUR_MS);
  await time.pass(1000);
  expect(all(region.store)).toEqual([]);
});

test("a new leader records what its predecessor could not write, and nothing twice", async () => {
  const { region, time, leader, elect } = regionWith(2);
  region.report("failed", region.slots().slice(0, 1));
  await time.pass(1000);
  region.report("lost", region.slots().slice(1));
  elect();
  await time.pass(3000);
  expect(all(region.store).map(({ status, modifyIndex, createIndex }) => [status, modifyIndex - createIndex])).toEqual([
    ["failed", 0],
    ["lost", 0],
  ]);
  expect(leader.entryBytes).toHaveLength(2);
});

test("thousands of failures add one small entry to the log in each second", async () => {
  const { region, time, leader } = regionWith(3000);
  const slots = region.slots();
  expect(slots).toHaveLength(3000);
  for (const start of [0, 1000, 2000]) {
    region.report("failed", slots.slice(start, start + 1000));
    await time.pass(1000);
  }
  await time.pass(5000);
  expect([leader.entryBytes.length, all(region.store).length]).toEqual([3, 150]);
  expect(Math.max(...leader.entryBytes)).toBeLessThan(WRITTEN_BYTES_MAX);
});

test("size limits apply per timeline, per job and in total, and the newest timelines are kept", () => {
  const [book, random] = [logBook(), new Prng(1)];
  const write = (known: Partial<Timeline>): string => {
    const logs = [{ task: "main", stream: "stdout", text: "x".repeat(15 * KIB) }];
    const timeline = empty(Timeline, {
      id: uuidFrom(random),
      kind: "allocation",
      namespace: "default",
      logs,
      ...known,
    });
    book.apply({ name: "timelinesUpdate", payload: { timelines: [timeline], keptSinceMs: 0 } });
    return timeline.id;
  };
  const id = uuidFrom(random);
  for (let at = 0; at < 200; at++) {
    const events = [timelineEvent(at, at === 5 ? "Allocation" : "Progress", "", "x".repeat(200))];
    for (let repeat = 0; repeat < 2; repeat++) write({ id, kind: "deployment", jobId: "web", events, logs: null });
  }
  const [deployment] = all(book.store);
  const times = deployment?.events?.map(({ timeMs }) => timeMs) ?? [];
  expect([times[0], times[1], times.at(-1), times.length + (deployment?.omittedEvents ?? 0)]).toEqual([0, 5, 199, 200]);
  expect(bytesOf(all(book.store))).toBeLessThanOrEqual(16 * KIB);
  const ofParent = Array.from({ length: 40 }, (_, at) => write({ jobId: `web/dispatch-${at}`, parentId: "web" }));
  expect(all(book.store).map((each) => each.id)).toEqual([id, ...ofParent.slice(-16)]);
  const newest = Array.from({ length: 1200 }, (_, at) => write({ jobId: `job-${at}` })).at(-1);
  const [first, ...allocations] = all(book.store);
  expect([first?.id, allocations.at(-1)?.id]).toEqual([id, newest]);
  expect(Math.ceil(bytesOf(allocations) / (16 * KIB))).toBe(KIB);
});

test("timelines are deleted with their namespace, and a late write does not bring them back", () => {
  const book = logBook();
  const timelines = [empty(Timeline, { id: "a", namespace: "team" })];
  const write: Command = { name: "timelinesUpdate", payload: { timelines, keptSinceMs: 0 } };
  book.apply({ name: "namespacePut", payload: { namespace: empty(Namespace, { name: "team" }) } });
  book.apply(write);
  expect(all(book.store)).toHaveLength(1);
  book.apply({ name: "namespaceDelete", payload: { name: "team", region: "global" } });
  book.apply(write);
  expect(all(book.store)).toEqual([]);
});

test("only the configured number of whole log lines is kept", async () => {
  const log = `${"x".repeat(2040)}\none\ntwo\n`;
  const failed = { timeline: empty(Timeline, { status: "failed" }), loggedTasks: ["main"] };
  const tails = async (lines: number) => {
    const { logs } = await withEvidence(failed, lines, async (_, request) =>
      ok(request.logs?.stream === "stderr" ? log : ""),
    );
    return logs?.map(({ text }) => text);
  };
  expect([await tails(20), await tails(1), await tails(0)]).toEqual([["one\ntwo"], ["two"], []]);
});
