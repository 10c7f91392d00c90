import processes from "node:child_process";
import fs, { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { err, Prng, type Result, Turns } from "#core/base";
import { Template } from "#core/model";
import { empty } from "#core/schema";
import { NodeBudget, TaskTemplates, TemplateRenderer } from "#client/template";
import { eventually, ManualTime } from "#test/clients";
import { settings, text } from "./testing.ts";

const shortage = { file: "", refusals: 0 };

// `vi.mock` would miss the modules that earlier test files of this thread have loaded.
beforeAll(() => {
  const { openSync } = fs;
  vi.spyOn(processes, "spawn");
  vi.spyOn(fs, "openSync").mockImplementation((path, ...rest) => {
    if (shortage.file === "" || !String(path).endsWith(shortage.file)) return openSync(path, ...rest);
    shortage.refusals++;
    throw Object.assign(new Error("EMFILE"), { code: "EMFILE" });
  });
  syncBuiltinESMExports();
  return () => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  };
});

const renderer = new TemplateRenderer({ timeMs: 20_000, memoryMib: 256 });
afterAll(() => renderer.close());
const WARNING = expect.stringMatching(/^The task/);

async function start(fault?: Result<never>) {
  const root = mkdtempSync(join(tmpdir(), "drover-node-trouble-"));
  const [time, lines, worker] = [new ManualTime(), [] as string[], { fault, faults: 0 }];
  const tell = (line: string): void => void lines.push(line);
  const put = (content: string): void => writeFileSync(join(root, "in"), content);
  put("old");
  const prepared = await TaskTemplates.prepare({
    environment: {},
    addresses: [],
    denied: [],
    templates: [empty(Template, { embeddedTmpl: '{{ file "in" }} {{ timestamp }}', destPath: "out" })],
    taskDirectory: root,
    sharedDirectory: root,
    renderer: {
      render(...job) {
        if (!worker.fault) return renderer.render(...job);
        worker.faults++;
        return Promise.resolve(worker.fault);
      },
    },
    share: new NodeBudget(new Turns(setImmediate), Infinity).shareFor("default"),
    sources: { watch: vi.fn() },
    clock: time,
    timers: time,
    random: new Prng(1),
    observer: {
      ready: () => tell("ready"),
      restart: () => tell("restart"),
      failed: () => tell("failed"),
      warn: tell,
      missing: vi.fn(),
      signal: vi.fn(),
      runScript: vi.fn(),
    },
  });
  if (!prepared.ok) throw new Error(prepared.failure.message);
  const templates = prepared.value;
  onTestFinished(() => {
    templates.stop();
    Object.assign(shortage, { file: "", refusals: 0 });
    rmSync(root, { recursive: true });
  });
  const until = (isDone: () => boolean) =>
    eventually("the next step", () => time.pass(10_000).then(() => isDone() || lines.includes("failed")));
  templates.start();
  await until(() => lines.includes("ready"));
  return { templates, lines, worker, put, until, output: () => readFileSync(join(root, "out"), "utf8") };
}

test.each(["SIGKILL", "SIGABRT"])(
  "a template is not blamed if the worker ends with %s as it starts",
  async (signal) => {
    const fresh = new TemplateRenderer();
    onTestFinished(() => fresh.close());
    const pass = fresh.render(text("fine"), new Map(), settings);
    vi.mocked(processes.spawn).mock.results.at(-1)?.value.emit("exit", null, signal);
    expect(await pass).toMatchObject({ failure: { code: "unavailable" } });
  },
);

test.each([
  ["unavailable", 12],
  ["timeout", 3],
] as const)("a running task keeps its file while rendering fails with %s", async (code, count) => {
  const { templates, lines, worker, put, until, output } = await start();
  worker.fault = err(code, "trouble");
  put("newer");
  await until(() => worker.faults >= count);
  expect([lines, output()]).toEqual([["ready", WARNING], expect.stringMatching(/^old/)]);
  expect(templates.status("t")).toMatchObject([{ state: "pending", warning: WARNING }]);
  worker.fault = undefined;
  await until(() => lines.includes("restart"));
  expect(output()).toMatch(/^newer/);
  expect(templates.status("t")).toMatchObject([{ warning: "" }]);
});

test("a template that always exceeds the time limit stops using the worker", async () => {
  const { worker, put, until } = await start();
  worker.fault = err("timeout", "trouble");
  put("newer");
  await until(() => false);
  expect(worker.faults).toBe(10);
});

test.each([
  ["unavailable", 5],
  ["timeout", 1],
] as const)("a task that has not started fails with %s after %i attempts", async (code, count) => {
  const { lines, worker } = await start(err(code, "trouble"));
  expect([lines.at(-1), worker.faults]).toEqual(["failed", count]);
});

test.each(["/in", "/out"])("a task is left alone while the agent cannot open %s", async (file) => {
  const { templates, lines, until, output } = await start();
  const before = output();
  shortage.file = file;
  void templates.renderNow("t");
  await until(() => shortage.refusals >= 3);
  expect(JSON.stringify(templates.status("t"))).toContain("too many open files");
  shortage.file = "";
  await until(() => templates.status("t")[0]?.state === "current");
  expect([lines.filter((line) => !line.startsWith("The task")), output()]).toEqual([["ready"], before]);
});
