import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, test } from "vitest";
import { checkout, killStrays } from "#test/support";

const STARTS = 5;
const NAMESPACES = ["--pid", "--net", "--mount-proc", "--kill-child"];
const folder = mkdtempSync(join(tmpdir(), "drover-lock-"));
const module = pathToFileURL(join(import.meta.dirname, "../../../dist/cli/agent/data-lock.js")).href;

/**
 * The script of a child process. It loads the module, and takes the lock only when input arrives, so that the test can
 * make several processes compete at the same moment.
 */
const script = `
  const { lockDataDirectory } = await import(${JSON.stringify(module)});
  process.stdin.once("data", () => {
    const locked = lockDataDirectory(process.argv[1]);
    process.stdout.write(locked.ok ? "held" : locked.failure.message);
  });
  process.stdout.write("ready");
`;

afterAll(() => {
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true });
});

async function said(child: ChildProcess): Promise<string> {
  const [chunk] = (await once(child.stdout!, "data")) as [Buffer];
  return chunk.toString();
}

async function contenders(root: string): Promise<ChildProcess[]> {
  const children = Array.from({ length: STARTS }, () =>
    spawn(process.execPath, ["--input-type=module", "-e", script, root], { stdio: ["pipe", "pipe", "inherit"] }),
  );
  await Promise.all(children.map(said));
  return children;
}

async function lockAll(children: readonly ChildProcess[]): Promise<string[]> {
  const answers = children.map(said);
  for (const child of children) child.stdin!.write("go");
  return Promise.all(answers);
}

async function killAll(children: readonly ChildProcess[]): Promise<void> {
  const ended = children.map((child) => once(child, "exit"));
  for (const child of children) child.kill("SIGKILL");
  await Promise.all(ended);
}

test("only one of several simultaneous starts gets the data directory, even after its holder was killed", async () => {
  for (let round = 0; round < 3; round++) {
    const children = await contenders(folder);
    const answers = await lockAll(children);
    const holder = children[answers.indexOf("held")]!;
    expect(answers.filter((answer) => answer !== "held")).toEqual(
      Array.from({ length: STARTS - 1 }, () => `data directory ${folder} is in use by process ${holder.pid}`),
    );
    await killAll(children);
  }
});

test.runIf(process.getuid?.() === 0)(
  "an agent in another container is refused, but only for as long as the holder lives",
  async () => {
    const root = mkdtempSync(join(folder, "shared-"));
    const node = ["--input-type=module", "-e", script, root];
    const holder = spawn(process.execPath, node);
    const strangers = [1, 2].map(() => spawn("unshare", [...NAMESPACES, process.execPath, ...node]));
    await Promise.all([holder, ...strangers].map(said));
    expect(await lockAll([holder])).toEqual(["held"]);
    expect(await lockAll(strangers.slice(0, 1))).toEqual([
      `data directory ${root} is in use by a process in another container`,
    ]);
    await killAll([holder]);
    expect(await lockAll(strangers.slice(1))).toEqual(["held"]);
    await killAll(strangers);
  },
);

test.runIf(process.getuid?.() === 0)("stop-tasks leaves the tasks of an agent in another container alone", async () => {
  const root = mkdtempSync(join(folder, "busy-"));
  mkdirSync(join(root, "client"));
  const holder = spawn(process.execPath, ["--input-type=module", "-e", script, root]);
  await said(holder);
  await lockAll([holder]);
  const command = [process.execPath, join(checkout, "bin/drover"), "agent", "stop-tasks", "-data-dir", root];
  const { status, stderr } = spawnSync("unshare", [...NAMESPACES, ...command], { encoding: "utf8" });
  await killAll([holder]);
  expect([status, stderr]).toEqual([1, expect.stringContaining("is in use by a process in another container")]);
});
