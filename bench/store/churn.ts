/** Measures a real server with a large state, while jobs come and go and callers read as much as they can. */
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { persistForBackup } from "#core/fsm";
import type { Store } from "#core/store";
import { ARCHIVE_VERSION, ScratchFile, writeArchive } from "#server/backup";
import { Crowd } from "#test/clients";
import type { LoopTimes } from "../c2m/loop-turns.ts";
import { report } from "../ratio.ts";
import { MeasuredServer } from "./measured-server.ts";

const CHURN_MS = 25_000;
const NODES = 50;
const CHURNING_COUNT = 100;
/** Besides the jobs that come and go, this share of the large state is stopped and collected during the run. */
const COLLECTED_SHARE = 0.05;
const PAGE_PAIRS = 9;
const PAGES_PER_ROUND = 20;

export async function archiveOf(store: Store, folder: string): Promise<Buffer> {
  await using state = await ScratchFile.create(folder);
  await using archive = await ScratchFile.create(folder);
  using pieces = persistForBackup(store);
  await state.append(pieces);
  const origin = { Index: store.lastIndex, Term: 1, Region: "global", Created: new Date().toISOString() };
  await writeArchive({ Version: ARCHIVE_VERSION, ID: "bench", Size: state.bytes, ...origin }, state, archive);
  return await buffer(archive.read());
}

export async function churn(archive: Buffer, smallArchive: Buffer, jobs: number, folder: string): Promise<boolean> {
  await using server = await MeasuredServer.start(folder);
  await server.call("PUT", "/v1/operator/snapshot?force=true", archive);
  const arePagesMet = await pages(server, smallArchive, folder);
  const crowd = await Crowd.join({ servers: [`127.0.0.1:${server.ports.rpc}`], count: NODES });
  try {
    const saving = await turnsOf(server, () => server.call("GET", "/v1/operator/snapshot"));
    const busy = await turnsOf(server, () => runAll(server, jobs));
    if (crowd.totals.reported === 0) throw new Error("no allocation has run");
    report({ name: "allocations that were started meanwhile", values: [crowd.totals.reported] });
    report({ name: "event loop delay of an idle program meanwhile, ms at p99.9", values: [busy.idleDelayMs] });
    report({ name: "CPU ms of a turn with churn, at p99.9", values: [busy.processorMs ?? Number.NaN] });
    return [
      arePagesMet,
      report({ name: "event loop delay with churn, ms at p99.9", values: [busy.delayMs], atMost: 30 }),
      report({ name: "event loop delay during a snapshot, ms at p99", values: [saving.usualDelayMs], atMost: 20 }),
    ].every(Boolean);
  } finally {
    crowd.leave();
  }
}

async function turnsOf(server: MeasuredServer, work: () => Promise<unknown>): Promise<LoopTimes> {
  await server.ask("beginTurns");
  await work();
  return server.ask("endTurns");
}

/** Compares the processor time for pages of several lists with that of a server whose state is small. */
async function pages(large: MeasuredServer, smallArchive: Buffer, folder: string): Promise<boolean> {
  await using small = await MeasuredServer.start(folder);
  await small.call("PUT", "/v1/operator/snapshot?force=true", smallArchive);
  const lists = ["allocations?", "allocations?reverse=true&", "allocations?namespace=none&", "job/job-1/allocations?"];
  const timeOf = async (server: MeasuredServer): Promise<number> => {
    const beganMs = await server.ask("cpuMs");
    for (let round = 0; round < PAGES_PER_ROUND; round++)
      for (const list of [...lists, "jobs?", "evaluations?", "nodes?"])
        await server.call("GET", `/v1/${list}per_page=10`);
    return (await server.ask("cpuMs")) - beganMs;
  };
  const ratios: number[] = [];
  for (let pair = 0; pair < PAGE_PAIRS; pair++) ratios.push((await timeOf(large)) / (await timeOf(small)));
  return report({ name: "CPU for pages of lists ÷ the same with a small state", values: ratios, atMost: 1.5 });
}

/** Repeats each kind of work, with a pause after each round, until `CHURN_MS` has passed. */
async function runAll(server: MeasuredServer, jobs: number): Promise<void> {
  const get = (path: string) => server.call("GET", path);
  let token = "";
  const kinds: readonly (readonly [name: string, pauseMs: number, work: (round: number) => Promise<unknown>])[] = [
    ["jobs", 100, (round) => replaceJob(server, round)],
    ["pages", 20, async () => (token = (await get(`/v1/allocations?per_page=500&next_token=${token}`)).nextToken)],
    [
      "whole lists",
      500,
      (round) =>
        get(["/v1/jobs", "/v1/nodes", "/v1/evaluations", "/v1/jobs/statuses?per_page=20"][round % 4] as string),
    ],
    ["filters", 500, () => get(`/v1/allocations?filter=${encodeURIComponent('ClientStatus == "failed"')}`)],
    ["searches", 500, () => server.call("PUT", "/v1/search/fuzzy", { Text: "missing", Context: "all" })],
    ["snapshots", 5000, () => get("/v1/operator/snapshot")],
    [
      "stopped large jobs",
      CHURN_MS / (jobs * COLLECTED_SHARE),
      (round) => server.call("DELETE", `/v1/job/job-${round}?purge=true`),
    ],
    ["collections", 5000, () => server.call("PUT", "/v1/system/gc")],
  ];
  const endMs = performance.now() + CHURN_MS;
  const repeat = async ([name, pauseMs, work]: (typeof kinds)[number]): Promise<void> => {
    let round = 0;
    for (; performance.now() < endMs; await sleep(Math.max(0, Math.min(pauseMs, endMs - performance.now()))))
      await work(round++);
    report({ name: `with churn: ${name}`, values: [round] });
  };
  await Promise.all(kinds.map(repeat));
}

async function replaceJob(server: MeasuredServer, round: number): Promise<void> {
  const task = { Name: "main", Driver: "raw_exec", Config: { command: "true" }, Resources: { CPU: 10, MemoryMB: 10 } };
  const group = { Name: "web", Count: CHURNING_COUNT, EphemeralDisk: { SizeMB: 200 }, Tasks: [task] };
  await server.call("PUT", "/v1/jobs", { Job: { ID: `churn-${round}`, Datacenters: ["dc1"], TaskGroups: [group] } });
  if (round >= 10) await server.call("DELETE", `/v1/job/churn-${round - 10}?purge=true`);
}
