import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { err, type Logger, ok } from "#core/base";
import type { AllocEnvironment } from "../contract.ts";
import { allocTurns } from "../turns.ts";
import type { Hook } from "./contract.ts";
import { ABORTED, HookRunner } from "./hook-runner.ts";
import { HookJournal } from "./journal.ts";
import { SharedRun } from "./shared-run.ts";

type TestHook = Hook<unknown, { readonly signal: AbortSignal }, string>;

const logger: Logger = { log: () => undefined, child: () => logger };
const contextOf = () => ({ signal: new AbortController().signal });
let folder: string;
/** Everything that was created (`+`) and removed (`-`), in order. */
let log: string[];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "drover-hooks-"));
  log = [];
});
afterEach(() => rmSync(folder, { recursive: true }));

function journal(): HookJournal {
  const opened = HookJournal.open(folder, "id", logger);
  if (!opened.ok) throw new Error(opened.failure.message);
  return opened.value;
}

/** Returns the runner of a new agent, which knows only what is on disk. */
function agent(alloc: readonly TestHook[]): HookRunner {
  return new HookRunner({ alloc, task: [] }, journal(), { allocId: "id", logger, environment: undefined });
}

function hook(name: string, step = (): Promise<void> => Promise.resolve()): TestHook {
  return {
    name,
    repeats: "after-reboot",
    isNeeded: () => true,
    async run(_, memory) {
      await step();
      memory.save(name);
      await step();
      log.push(`+${name}`);
      await step();
      return ok({ env: { [name]: "set" } });
    },
    async undo(state) {
      await step();
      if (log.findLast((line) => line.endsWith(state)) === `+${state}`) log.push(`-${state}`);
      await step();
      return ok(undefined);
    },
  };
}

async function wholeLife(hooks: readonly TestHook[]): Promise<void> {
  const runner = agent(hooks);
  await runner.run(hooks, "", contextOf);
  expect(runner.added().env).toEqual({ a: "set", b: "set" });
  await runner.undo("end");
}

const deaths = Array.from(
  { length: 10 },
  (_, step) =>
    [
      [step, "continues"],
      [step, "cleans up"],
    ] as const,
).flat();

test.each(deaths)("everything is removed once if an agent dies at step %i and the next one %s", async (fatal, next) => {
  await new Promise<void>((died) => {
    let steps = 0;
    const step = (): Promise<void> => new Promise((goOn) => (steps++ === fatal ? died() : goOn()));
    void wholeLife([hook("a", step), hook("b", step)]);
  });
  const hooks = [hook("a"), hook("b")];
  await (next === "continues" ? wholeLife(hooks) : agent(hooks).undo("removal"));
  expect(log.join("")).toMatch(/^(\+a(\+b-b)*-a)*$/);
  expect(HookJournal.allocIds(folder)).toEqual([]);
});

test("finished hooks run again only after a reboot, and only if they ask for it", async () => {
  const hooks = [hook("a"), { ...hook("b"), repeats: "never" } as const];
  await agent(hooks).run(hooks, "", contextOf);
  await agent(hooks).run(hooks, "", contextOf);
  expect(log).toEqual(["+a", "+b"]);
  for (const record of journal().records) journal().change(record, { done: { boot: "earlier", added: {} } });
  await agent(hooks).run(hooks, "", contextOf);
  expect(log).toEqual(["+a", "+b", "-a", "+a"]);
});

test("a hook that cannot be undone does not block the others, and is tried again", async () => {
  const hooks = [hook("a"), { ...hook("b"), undo: () => Promise.resolve(err("io", "busy")) }];
  await agent(hooks).run(hooks, "", contextOf);
  expect(await agent(hooks).undo("end")).toMatchObject({ failure: { message: 'the step "b" cannot be undone: busy' } });
  await agent([hook("a"), hook("b")]).undo("removal");
  expect(log).toEqual(["+a", "+b", "-a", "-b"]);
});

test("an allocation's hooks run once for all tasks, and are aborted only when the last task stops", async () => {
  const signals: AbortSignal[] = [];
  const shared = new SharedRun(({ signal }) => {
    signals.push(signal);
    return new Promise((resolve) => signal.addEventListener("abort", () => resolve(ABORTED)));
  });
  const tasks = [new AbortController(), new AbortController()];
  const results = tasks.map(({ signal }) => shared.join({ signal, emit: () => undefined }));
  for (const [at, task] of tasks.entries()) {
    task.abort();
    await results[at];
    expect(signals.map(({ aborted }) => aborted)).toEqual([at === 1]);
  }
});

test("the event loop turns between hooks that never wait", async () => {
  const hooks = [hook("a"), hook("b")];
  const environment = { turn: allocTurns() } as AllocEnvironment;
  const runner = new HookRunner({ alloc: hooks, task: [] }, journal(), { allocId: "id", logger, environment });
  setImmediate(() => log.push("heartbeat"));
  await runner.run(hooks, "", contextOf);
  expect(log).toEqual(["+a", "heartbeat", "+b"]);
});
