import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { checkout, until } from "#test/support";

const MODULE = pathToFileURL(join(checkout, "dist/integrations/worker-process/mod.js")).href;
const PARENT = `import { WorkerProcess } from "${MODULE}";
const entry = new URL("child.mjs", import.meta.url).href;
const worker = new WorkerProcess(entry, { oldHeapMib: 32, youngHeapMib: 4 }, {
  heard: (message) => message === "ready" ? worker.send({}) : console.log(JSON.stringify(message)),
  ended: (end) => console.log(JSON.stringify(end)),
});
process.stdin.resume();`;
const BUSY = "process.send(process.pid); for (;;);";

/** Starts a parent whose worker runs `code`, and returns the first thing that the parent learns. */
async function start(code: string) {
  const cwd = mkdtempSync(join(tmpdir(), "drover-worker-"));
  writeFileSync(join(cwd, "parent.mjs"), PARENT);
  writeFileSync(join(cwd, "child.mjs"), `(await import("${MODULE}")).answerRequests(() => { ${code} });`);
  const parent = spawn(process.execPath, ["--title=secret", "parent.mjs"], { cwd, env: { TOKEN: "secret" } });
  onTestFinished(() => {
    parent.kill("SIGKILL");
    rmSync(cwd, { recursive: true, force: true });
  });
  return { cwd, parent, report: JSON.parse(String(await once(parent.stdout, "data"))) as unknown };
}

function read(pid: unknown, file: string): string {
  try {
    return readFileSync(`/proc/${Number(pid)}/${file}`, "utf8");
  } catch {
    return "";
  }
}

test.each([
  ['return Array.from("a".repeat(3e7)).map(Object);', true],
  ['return "a".repeat(2e8).split("");', true],
  ['throw new Error("a mistake");', false],
])("the parent survives `%s`, and learns whether memory was the cause", async (code, isOutOfMemory) => {
  expect((await start(code)).report).toMatchObject({ isOutOfMemory });
});

test("a worker inherits no secrets, dumps no core, and is out of the terminal's reach", async () => {
  const { report: pid } = await start(BUSY);
  expect(read(pid, "environ") + read(pid, "cmdline")).not.toContain("secret");
  expect(read(pid, "limits")).toMatch(/core file size +0 +0/);
  const session = read(pid, "stat").split(" ")[5];
  expect(Number(session)).toBe(pid);
});

test("a busy worker ends when its parent is killed, even if its folder is gone", async () => {
  const { cwd, parent, report: pid } = await start(BUSY);
  rmSync(cwd, { recursive: true });
  expect(read(pid, "cmdline")).toContain("child.mjs");
  parent.kill("SIGKILL");
  await until("the worker has ended", () => read(pid, "cmdline") === "");
});

test("a worker does not keep its parent running", async () => {
  const { parent } = await start("return {};");
  parent.stdin.end();
  expect(await once(parent, "exit")).toEqual([0, null]);
});
