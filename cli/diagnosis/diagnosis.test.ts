import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { orThrow, type Result } from "#core/base";
import type { NodeAnswer } from "#core/rpc";
import { ManualLeader } from "#test/models";
import { LogQueue } from "#cli/platform";
import { AgentLog } from "./agent-log.ts";
import { type DiagnosisOptions, diagnosisOf } from "./diagnosis.ts";
import { LogFile } from "./log-file.ts";

const folder = mkdtempSync(join(tmpdir(), "drover-diagnosis-"));
afterAll(() => rmSync(folder, { recursive: true }));

function agent(more: Partial<DiagnosisOptions> = {}) {
  const { clock } = new ManualLeader();
  const written: string[] = [];
  const log = new AgentLog("info", [({ message }) => written.push(message)], () => 0);
  const reload = () => ({ ok: true, value: undefined }) as const;
  const diagnose = diagnosisOf({
    log,
    logFile: undefined,
    allowsDebugging: true,
    dataFolder: folder,
    reload,
    timers: clock,
    ...more,
  });
  const hangUp = new AbortController();
  const ask = (endpoint: string, parameters: Record<string, string> = {}, isAuthorized = false) =>
    diagnose({ endpoint, parameters, isAuthorized }, hangUp.signal);
  return { clock, log, written, hangUp, ask };
}

/** Returns a function that reads the next frame of an answer. It returns undefined at the end. */
function readerOf(answer: Result<NodeAnswer>): () => Promise<string | undefined> {
  const frames = orThrow(answer).frames[Symbol.asyncIterator]();
  return async () => {
    const next = await frames.next();
    return next.done ? undefined : Buffer.from(next.value.data ?? []).toString();
  };
}

async function textOf(answer: Result<NodeAnswer>): Promise<string> {
  let text = "";
  for await (const { data } of orThrow(answer).frames) text += Buffer.from(data ?? []).toString();
  return text;
}

test("a monitor gets the latest lines, and then new ones even if they are below the agent's log level", async () => {
  const { log, written, hangUp, ask } = agent();
  for (const message of ["first", "second"]) log.logger.log("info", message);
  const read = readerOf(await ask("agent.monitor", { log_level: "debug", log_json: "true", tail: "1", plain: "true" }));
  expect((await read())?.split("\n", 1)[0]).toBe(
    '{"@level":"info","@timestamp":"1970-01-01T00:00:00.000Z","@module":"agent","@message":"second"}',
  );
  log.logger.log("trace", "too fine");
  log.logger.child("client").log("debug", "fine");
  expect(JSON.parse((await read()) ?? "")).toMatchObject({ "@module": "agent.client", "@message": "fine" });
  expect(written).toEqual(["first", "second"]);
  const end = read();
  hangUp.abort();
  expect([await end, log.followerCount]).toEqual([undefined, 0]);
});

test("a monitor gets heartbeats while nothing is logged", async () => {
  const { clock, ask } = agent();
  const read = readerOf(await ask("agent.monitor"));
  expect(await read()).toBe("{}\n");
  const next = read();
  await clock.pass(1);
  await clock.pass(10_000);
  expect(await next).toBe("{}\n");
});

test("a monitor that reads too slowly is told how many lines it has missed", async () => {
  const { log, ask } = agent();
  const read = readerOf(await ask("agent.monitor", { log_level: "debug", plain: "true" }));
  await read();
  for (let count = 0; count < 3000; count++) log.logger.log("debug", "x".repeat(1000));
  let text = "";
  while (!text.endsWith("too slowly\n")) text += await read();
  const dropped = Number(/(\d+) lines were dropped/.exec(text)?.[1]);
  expect([dropped > 1000, text.split("[DEBUG]").length - 1 + dropped]).toEqual([true, 3000]);
});

test("without access control, host data and profiles need enable_debug", async () => {
  const { ask } = agent({ allowsDebugging: false });
  for (const endpoint of ["agent.host", "agent.profile", "debug.profile"])
    expect(await ask(endpoint, { id: "cmdline" })).toMatchObject({ failure: { code: "denied" } });
  expect(await textOf(await ask("agent.profile", { id: "goroutine" }, true))).toMatch(/heapUsed = \d+/);
});

test.each(["ssh", "--file=drover", "drover*"])("the journal of %s is not exported", async (name) => {
  const answer = await agent().ask("agent.monitor.export", { service_name: name });
  expect(answer).toMatchObject({ failure: { code: "bad_request", field: "service_name" } });
});

test("the log file is rotated by size and by age, and only the newest files are kept", async () => {
  let nowMs = 1000;
  writeFileSync(join(folder, "drover-notes.log"), "");
  const settings = { log_file: `${folder}/`, log_rotate_bytes: 4, log_rotate_duration: 500, log_rotate_max_files: 2 };
  const file = orThrow(LogFile.open(settings, () => nowMs));
  const queue = new LogQueue(file as LogFile, () => {});
  const current = () => readFileSync(join(folder, "drover.log"), "utf8");
  for (const line of ["one\n", "two\n", "3\n"]) queue.add(line);
  await expect.poll(current).toBe("3\n");
  nowMs += 500;
  queue.add("4\n");
  await expect.poll(current).toBe("4\n");
  const names = readdirSync(folder).toSorted();
  expect(names.map((name) => [name, readFileSync(join(folder, name), "utf8")])).toEqual([
    ["drover-1001.log", "two\n"],
    ["drover-1500.log", "3\n"],
    ["drover-notes.log", ""],
    ["drover.log", "4\n"],
  ]);
  const { ask } = agent({ logFile: file?.path });
  expect(await textOf(await ask("agent.monitor.export", { on_disk: "true", plain: "true" }))).toBe("4\n");
});
