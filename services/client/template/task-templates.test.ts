import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, expect, test } from "vitest";
import { failure, Prng, Turns } from "#core/base";
import { ChangeScript, Template, type TemplateDraft, WaitConfig } from "#core/model";
import { empty } from "#core/schema";
import { type Answer, deniedByDefault } from "#core/template";
import { systemFailure, writeInside } from "#client/confined";
import { NodeBudget, TaskTemplates, type TemplateMarks, TemplateRenderer } from "#client/template";
import { eventually, ManualTime } from "#test/clients";
import type { TaskTemplatesOptions } from "./task-templates.ts";
import type { AnswerDetails, OnAnswer, SourceWatch } from "./task-watches.ts";

const renderer = new TemplateRenderer({ timeMs: 10_000, memoryMib: 256 });
afterAll(() => renderer.close());
let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "drover-task-templates-"));
  for (const folder of ["task/local", "alloc"]) mkdirSync(join(root, folder), { recursive: true });
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

/**
 * Runs the templates of one task. The test provides the answers, and everything that happens is recorded as a line of
 * text.
 */
class Play {
  readonly lines: string[] = [];
  readonly time = new ManualTime();
  readonly #watchers = new Map<string, OnAnswer>();
  templates!: TaskTemplates;
  /** These members are added to each new watch. */
  extras: Pick<SourceWatch, "condition" | "refresh"> = {};
  /** Writes fail with a full disk for the files whose path ends with this string. */
  fullFor: string | undefined;
  refusals = 0;
  /** Scripts run until this promise resolves. */
  scriptEnd: Promise<void> | undefined;
  /** The marks that were last reported for storing. */
  marks: TemplateMarks | undefined;
  readonly #options: Partial<TaskTemplatesOptions>;

  constructor(options: Partial<TaskTemplatesOptions> = {}) {
    this.#options = options;
  }

  async start(...blocks: Partial<Template>[]): Promise<this> {
    const tell = (line: string): void => void this.lines.push(line.replaceAll(root, "ROOT"));
    const prepared = await TaskTemplates.prepare({
      templates: blocks.map((block) =>
        empty(Template, { changeMode: "restart", ...block } as TemplateDraft as Template),
      ),
      taskDirectory: join(root, "task"),
      sharedDirectory: join(root, "alloc"),
      environment: { NAME: "t" },
      addresses: [],
      denied: deniedByDefault,
      renderer,
      share: new NodeBudget(new Turns(setImmediate), Infinity).shareFor("default"),
      writeFile: (top, path, ...rest) => {
        if (this.fullFor === undefined || !path.endsWith(this.fullFor)) return writeInside(top, path, ...rest);
        this.refusals++;
        return systemFailure("write", path, Object.assign(new Error("no space left on device"), { code: "ENOSPC" }));
      },
      sources: {
        watch: (dependency, onAnswer) => {
          tell(`watch ${dependency.name}`);
          this.#watchers.set(dependency.name, onAnswer);
          return { ...this.extras, stop: () => tell(`unwatch ${dependency.name}`) };
        },
      },
      clock: this.time,
      timers: this.time,
      random: new Prng(1),
      observer: {
        ready: (environment) => tell(`ready ${JSON.stringify(Object.fromEntries(environment))}`),
        missing: tell,
        warn: tell,
        restart: (environment) => tell(`restart ${JSON.stringify(Object.fromEntries(environment))}`),
        signal: (signal) => tell(`signal ${signal}`),
        runScript: ({ command }) => {
          tell(`script ${command}`);
          return this.scriptEnd;
        },
        delivered: (marks) => (this.marks = marks),
        failed: tell,
      },
      ...this.#options,
    });
    if (!prepared.ok) throw new Error(prepared.failure.message);
    this.templates = prepared.value;
    this.templates.start();
    return this;
  }

  say(name: string, answer: Answer, details?: AnswerDetails): void {
    this.#watchers.get(name)?.(answer, details);
  }

  /** Waits until there are `count` lines, then removes and returns all of them. */
  async next(count: number): Promise<string[]> {
    await eventually(`${count} lines`, () => this.lines.length >= count);
    return this.lines.splice(0);
  }
}

const wait = empty(WaitConfig, { minNs: 50_000_000, maxNs: 200_000_000 });
const value = (text: string, secrets: string[] = []): Answer => ({ kind: "value", value: text, secrets });
const written = (path: string): string => readFileSync(join(root, "task", path), "utf8");

test("a task waits for the values of its templates, reports them as missing, starts, and restarts after a change", async () => {
  const play = await new Play().start({
    embeddedTmpl: 'a={{ key "a" }} {{ env "NAME" }}',
    destPath: "local/out",
    wait,
  });
  expect(await play.next(1)).toEqual(["watch kv.block(a)"]);
  await play.time.pass(3000);
  expect(await play.next(1)).toEqual(["Missing: kv.block(a)"]);
  await play.time.pass(3000);
  play.say("kv.block(a)", value("1"));
  expect(await play.next(1)).toEqual(["ready {}"]);
  expect(written("local/out")).toBe("a=1 t");
  play.say("kv.block(a)", value("2"));
  await play.time.pass(49);
  expect(play.lines).toEqual([]);
  await play.time.pass(1);
  expect(await play.next(1)).toEqual(["restart {}"]);
  expect(written("local/out")).toBe("a=2 t");
  play.templates.stop();
  expect(play.lines).toEqual(["unwatch kv.block(a)"]);
});

test("the variables of environment files are passed to the task when it starts and when it restarts", async () => {
  const block = { embeddedTmpl: 'K={{ key "a" }}\nL=1', destPath: "secrets/e.env", envvars: true, wait };
  const play = await new Play().start(block, { embeddedTmpl: "L=2", destPath: "secrets/f.env", envvars: true });
  await play.next(1);
  play.say("kv.block(a)", value("x"));
  expect(await play.next(1)).toEqual(['ready {"K":"x","L":"2"}']);
  play.say("kv.block(a)", value("y"));
  await play.time.pass(50);
  expect(await play.next(1)).toEqual(['restart {"K":"y","L":"2"}']);
});

test("a task that is not restarted is warned once that its environment has an outdated leased secret", async () => {
  const play = await new Play().start({
    embeddedTmpl: 'K={{ key "a" }}',
    destPath: "secrets/e",
    envvars: true,
    changeMode: "noop",
  });
  play.extras = { condition: () => ({ leaseEndTimeMs: 1 }) };
  await play.next(1);
  play.say("kv.block(a)", value("first"));
  expect(await play.next(1)).toEqual(['ready {"K":"first"}']);
  for (const user of ["second", "third"]) {
    play.say("kv.block(a)", value(user));
    await play.templates.renderNow("t");
  }
  expect(play.lines).toEqual([expect.stringMatching(/^secrets\/e has changed, .* "noop" the task keeps its old/)]);
});

test("a change sends a signal or runs a script if the template asks for it", async () => {
  const changeScript = empty(ChangeScript, { command: "/bin/reload", timeoutNs: 5e9, runOnFirstRender: true });
  const play = await new Play().start(
    { embeddedTmpl: '{{ key "a" }}', destPath: "local/a", changeMode: "signal", changeSignal: "SIGUSR1", wait },
    { embeddedTmpl: '{{ key "a" }}', destPath: "local/b", changeMode: "script", changeScript, wait },
  );
  await play.next(1);
  play.say("kv.block(a)", value("1"));
  expect(await play.next(2)).toEqual(["ready {}", "script /bin/reload"]);
  play.say("kv.block(a)", value("2"));
  await play.time.pass(50);
  expect(await play.next(2)).toEqual(["signal SIGUSR1", "script /bin/reload"]);
});

test("a change that adds a dependency waits for one quiet period only, and renders no other template", async () => {
  const play = await new Play().start(
    { embeddedTmpl: '{{ key (key "a") }}', destPath: "local/out", wait },
    { embeddedTmpl: "fixed", destPath: "local/fixed" },
  );
  await play.next(1);
  play.say("kv.block(a)", value("a"));
  await play.next(1);
  play.say("kv.block(a)", value("b"));
  await play.time.pass(50);
  expect(await play.next(1)).toEqual(["watch kv.block(b)"]);
  play.say("kv.block(b)", value("new"));
  expect(await play.next(1)).toEqual(["restart {}"]);
  expect(play.templates.status("t")).toMatchObject([
    { renderings: 2, changeReason: "kv.block(a) changed" },
    { renderings: 1, changeReason: "first rendering" },
  ]);
});

test("a task keeps its file when a value disappears, and an event names the value", async () => {
  const play = await new Play().start({ embeddedTmpl: '{{ key "a" }}', destPath: "local/out", wait });
  await play.next(1);
  play.say("kv.block(a)", value("1"));
  await play.next(1);
  play.say("kv.block(a)", { kind: "absent" });
  await play.templates.renderNow("t");
  await play.time.pass(3000);
  expect([play.lines, written("local/out")]).toEqual([["Missing: kv.block(a)"], "1"]);
  play.say("kv.block(a)", value("1"));
  await play.templates.renderNow("t");
  expect(play.lines.slice(1)).toEqual(["The missing values are available again"]);
});

/**
 * Starts a template with a slow source. Each refresh adds a function to `reads`, and finishes only when the test calls
 * that function.
 */
async function playWithSlowSource(): Promise<{ play: Play; reads: (() => void)[] }> {
  const play = await new Play().start({ embeddedTmpl: '{{ key "a" }}', destPath: "local/out", wait });
  const reads: (() => void)[] = [];
  play.extras = { refresh: () => new Promise((answer) => reads.push(answer)) };
  await play.next(1);
  play.say("kv.block(a)", value("old"));
  await play.next(1);
  return { play, reads };
}

test("a source is reported as stale if `renderNow` has given up waiting for it", async () => {
  const { play, reads } = await playWithSlowSource();
  const rendered = play.templates.renderNow("t");
  await eventually("the read", () => reads.length === 1);
  await play.time.pass(4000);
  expect(await rendered).toMatchObject([{ sources: [{ state: "stale" }] }]);
  reads[0]?.();
  await play.time.pass(0);
  expect(play.templates.status("t")).toMatchObject([{ sources: [{ state: "current" }] }]);
});

test("`renderNow` does not reuse a read that began before the call", async () => {
  const { play, reads } = await playWithSlowSource();
  const first = play.templates.renderNow("t");
  await eventually("the first read", () => reads.length === 1);
  const later = Promise.all([play.templates.renderNow("t"), play.templates.renderNow("t")]);
  reads[0]?.();
  expect(await first).toMatchObject([{ state: "current" }]);
  await eventually("the second read", () => reads.length === 2);
  play.say("kv.block(a)", value("new"));
  reads[1]?.();
  await later;
  expect([written("local/out"), reads.length]).toEqual(["new", 2]);
});

test("a task that starts during the splay is not restarted for the same change", async () => {
  const play = await new Play().start({ embeddedTmpl: '{{ key "a" }}', destPath: "local/out", splayNs: 5e9 });
  await play.next(1);
  play.say("kv.block(a)", value("1"));
  await play.next(1);
  play.say("kv.block(a)", value("2"));
  await play.templates.renderNow("t");
  play.templates.starting();
  await play.time.pass(5000);
  expect([play.lines, written("local/out")]).toEqual([[], "2"]);
});

test("a task fails if its templates make too many queries to Consul", async () => {
  const play = await new Play().start({
    embeddedTmpl: "{{ range loop 1025 }}{{ key (print .) }}{{ end }}",
    destPath: "local/out",
  });
  expect((await play.next(1)).at(-1)).toContain("at most 1024 queries to Consul");
});

test("a file that a template reads is checked for changes", async () => {
  writeFileSync(join(root, "task/local/in"), "one");
  const play = await new Play().start({ embeddedTmpl: '{{ file "local/in" }}', destPath: "local/out", wait });
  await eventually("the first look at the file", async () => {
    await play.time.pass(1);
    return play.lines.length > 0;
  });
  writeFileSync(join(root, "task/local/in"), "two");
  await play.time.pass(2000);
  await play.time.pass(50);
  expect(await play.next(2)).toEqual(["ready {}", "restart {}"]);
  expect(written("local/out")).toBe("two");
});

test("a template error fails the task, and the message does not contain the secret", async () => {
  const play = await new Play().start({ embeddedTmpl: '{{ key "a" | parseInt }}', destPath: "local/out" });
  await play.next(1);
  play.say("kv.block(a)", value("hunter22", ["hunter22"]));
  const lines = await play.next(2);
  expect(lines[0]).toBe("unwatch kv.block(a)");
  expect(lines[1]).toMatch(/^Template failed: \(dynamic\): execute: .*parsing "\[redacted\]": invalid syntax$/);
});

test("a template that never ends fails its own task and no other", async () => {
  const play = await new Play().start({ embeddedTmpl: "{{ range loop 9000000000 }}{{ end }}", destPath: "local/out" });
  const other = await new Play().start({ embeddedTmpl: "fine", destPath: "local/fine" });
  expect((await play.next(1))[0]).toContain("the template took more than 2000000 steps");
  expect(await other.next(1)).toEqual(["ready {}"]);
});

test("a source outside of the allocation is refused before anything is rendered", async () => {
  await expect(new Play().start({ sourcePath: "/etc/hostname", destPath: "local/out" })).rejects.toThrow(
    "template: template source path escapes alloc directory",
  );
  await expect(new Play().start({ embeddedTmpl: "x", destPath: "../../out" })).rejects.toThrow(
    "template: template destination path escapes alloc directory",
  );
});

test("the status names a destination relative to the folder of the task", async () => {
  const play = await new Play().start({ embeddedTmpl: "x", destPath: join(root, "task/local/out") });
  await play.next(1);
  expect(play.templates.status("task")).toMatchObject([{ destination: "local/out" }]);
});

test("a full disk delays the change of one file, and the task is told when the file has been written", async () => {
  const play = await new Play().start(
    { embeddedTmpl: '{{ key "a" }}', destPath: "local/out", wait },
    { embeddedTmpl: '{{ key "a" }}', destPath: "local/other", changeMode: "signal", changeSignal: "SIGHUP", wait },
  );
  await play.next(1);
  play.say("kv.block(a)", value("old"));
  await play.next(1);
  play.fullFor = "local/out";
  play.say("kv.block(a)", value("new"));
  await play.time.pass(50);
  expect(await play.next(2)).toEqual([expect.stringMatching(/keeps its old file.*no space left/), "signal SIGHUP"]);
  await play.time.pass(1000);
  await eventually("the second attempt", () => play.refusals === 2);
  expect([play.lines, written("local/out")]).toEqual([[], "old"]);
  expect(play.templates.status("t")).toMatchObject([{ state: "pending" }, { state: "current", warning: "" }]);
  play.fullFor = undefined;
  await play.time.pass(2000);
  expect([await play.next(1), written("local/out")]).toEqual([["restart {}"], "new"]);
});

test("a full disk fails a task that has not started after a few attempts", async () => {
  const play = await new Play().start({ embeddedTmpl: "x", destPath: "local/out" });
  play.fullFor = "local/out";
  expect(await play.next(1)).toEqual([expect.stringMatching(/^The task waits/)]);
  await eventually("the last attempt", () => play.time.pass(8000).then(() => play.refusals === 5));
  expect(await play.next(1)).toEqual(["Template failed: write ROOT/task/local/out: no space left on device"]);
});

test("a response counts towards the size limit of a task even if its value has not changed", async () => {
  const play = await new Play().start({ embeddedTmpl: '{{ key "a" }}', destPath: "local/out" });
  await play.next(1);
  play.say("kv.block(a)", value("1"), { responseLength: 64 * 1024 * 1024 });
  expect(await play.next(1)).toEqual(["ready {}"]);
  play.say("kv.block(a)", value("1"), { responseLength: 64 * 1024 * 1024 + 1 });
  expect(play.lines.at(-1)).toContain("are together longer than");
});

test("the status does not show the previous secret while a change is pending", async () => {
  const play = await new Play().start({
    embeddedTmpl: '{{ with key "a" }}{{ key . }}{{ end }}',
    destPath: "local/out",
    wait,
  });
  play.extras = { condition: () => ({ problem: failure("denied", "GET /kv/OLD%20word") }) };
  await play.next(1);
  play.say("kv.block(a)", value("OLD word", ["OLD word"]));
  await play.next(1);
  play.say("kv.block(OLD word)", value("x"));
  await play.next(1);
  play.say("kv.block(a)", value("NEW word", ["NEW word"]));
  expect(play.templates.status("t")[0]?.sources?.[1]).toMatchObject({
    name: "kv.block([redacted])",
    problem: "GET /kv/[redacted]",
  });
});

test("one event and the status say that a task reads Consul without a token", async () => {
  const play = await new Play().start({ embeddedTmpl: '{{ key "a" }}{{ key "b" }}', destPath: "local/out" });
  play.extras = { condition: () => ({ isAnonymous: true }) };
  await play.next(2);
  for (const name of ["kv.block(a)", "kv.block(b)"]) play.say(name, value(""));
  const lines = await play.next(2);
  expect(lines).toEqual([expect.stringContaining("without a token"), "ready {}"]);
  expect(play.templates.status("t")).toMatchObject([{ state: "current", warning: lines[0] }]);
});

test("an event names the destination if one of several templates fails", async () => {
  const play = await new Play().start(
    { embeddedTmpl: "x", destPath: "local/a" },
    { embeddedTmpl: "{{ nope }}", destPath: "local/b" },
  );
  expect(await play.next(2)).toEqual([
    "The template for local/b has failed",
    expect.stringContaining("(dynamic): parse"),
  ]);
});

test("a new value of a variable reaches the files that read it when the task starts, and not while it runs", async () => {
  const blocks = [
    { embeddedTmpl: '{{ env "WORD" | toUpper }}', destPath: "local/token" },
    { embeddedTmpl: '{{ sprig_randInt 0 1000000000 }} {{ env "attr.load" }} $WORD', destPath: "local/random" },
  ];
  const [old, environment] = [
    { WORD: "old", "attr.load": "1" },
    { WORD: "new", "attr.load": "2" },
  ];
  const first = await new Play({ environment: old }).start(...blocks);
  await first.next(1);
  const random = written("local/random");
  const resumed = await new Play({ environment, earlier: first.marks, isRunning: true }).start(...blocks);
  expect([await resumed.next(1), written("local/token")]).toEqual([["ready {}"], "OLD"]);
  const restarted = await new Play({ environment, earlier: resumed.marks }).start(...blocks);
  await restarted.next(1);
  expect([written("local/token"), written("local/random")]).toEqual(["NEW", random]);
  const outdated = [first, resumed, restarted].map(({ templates }) => templates.usesOtherVariables(environment));
  expect(outdated).toEqual([true, true, false]);
});

const keyBlock = (key: string, block: Partial<Template> = {}): Partial<Template> => ({
  embeddedTmpl: `{{ key "${key}" }}`,
  destPath: `local/${key}`,
  ...block,
});

/** Gives values to keys, waits until they are rendered, and returns what the task has been told. */
async function toldAfter(play: Play, values: Record<string, string>): Promise<string[]> {
  if (play.templates.status("t").some(({ renderings }) => renderings === 0)) await play.next(1);
  for (const [key, text] of Object.entries(values)) play.say(`kv.block(${key})`, value(text));
  await play.templates.renderNow("t");
  return play.lines.splice(0).filter((line) => !/^(watch|ready)/.test(line));
}

/** Stops the templates as the end of an agent does, and starts them from the stored marks. */
function takeOver(play: Play, ...blocks: Partial<Template>[]): Promise<Play> {
  play.templates.stop();
  return new Play({ earlier: JSON.parse(JSON.stringify(play.marks ?? {})), isRunning: true }).start(...blocks);
}

test.each([
  ["1", ["restart {}"]],
  ["2", ["signal SIGHUP"]],
])("the next agent knows what a task was told while another change waited (value %s)", async (now, expected) => {
  const signalled = keyBlock("b", { changeMode: "signal", changeSignal: "SIGHUP" });
  const play = await new Play().start(keyBlock("a"), { ...signalled, splayNs: 3e12 });
  await toldAfter(play, { a: "1", b: "1" });
  expect(await toldAfter(play, { b: "2" })).toEqual([]);
  expect(await toldAfter(play, { a: "2" })).toEqual(["restart {}"]);
  const next = await takeOver(play, keyBlock("a"), signalled);
  expect(await toldAfter(next, { a: now, b: "2" })).toEqual(expected);
});

test("the next agent does not restart a task that has started during the splay", async () => {
  const play = await new Play().start(keyBlock("a", { splayNs: 3e12 }));
  await toldAfter(play, { a: "1" });
  await toldAfter(play, { a: "2" });
  play.templates.starting();
  await play.time.pass(0);
  expect(await toldAfter(await takeOver(play, keyBlock("a")), { a: "2" })).toEqual([]);
});

test("the next agent repeats an interrupted first script once, and keeps generated values", async () => {
  const changeScript = empty(ChangeScript, { command: "load", runOnFirstRender: true });
  const random = { embeddedTmpl: "{{ sprig_randInt 0 1000000000 }}", destPath: "local/random", once: true };
  const blocks = [keyBlock("a", { changeMode: "script", changeScript }), random];
  const play = await new Play().start(...blocks);
  play.scriptEnd = new Promise(() => undefined);
  expect(await toldAfter(play, { a: "1" })).toEqual(["script load"]);
  const generated = written("local/random");
  const next = await takeOver(play, ...blocks);
  expect([await toldAfter(next, { a: "1" }), written("local/random")]).toEqual([["script load"], generated]);
  expect(await toldAfter(await takeOver(next, ...blocks), { a: "1" })).toEqual([]);
});

test("a file that changes and changes back during a takeover does not restart its task", async () => {
  const blocks = [keyBlock("a"), keyBlock("b")];
  const play = await new Play().start(...blocks);
  await toldAfter(play, { a: "1", b: "1" });
  const next = await takeOver(play, ...blocks);
  await next.next(2);
  for (const text of ["2", "1"]) {
    next.say("kv.block(a)", value(text));
    await eventually(`the value ${text}`, () => written("local/a") === text);
  }
  next.say("kv.block(b)", value("1"));
  expect(await next.next(1)).toEqual(["ready {}"]);
});

test("a script that is still due runs after a start for which the templates are prepared anew", async () => {
  const script = keyBlock("a", { changeMode: "script", changeScript: empty(ChangeScript, { command: "load" }) });
  const play = await new Play().start({ ...script, splayNs: 3e12 });
  await toldAfter(play, { a: "1" });
  expect(await toldAfter(play, { a: "2" })).toEqual([]);
  play.templates.stop();
  const next = await new Play({ earlier: play.marks }).start(script);
  expect(await toldAfter(next, { a: "2" })).toEqual(["script load"]);
  next.templates.stop();
  expect(await toldAfter(await new Play({ earlier: next.marks }).start(script), { a: "2" })).toEqual([]);
});
