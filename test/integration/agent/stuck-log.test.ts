import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { AgentProcess, checkout, freePorts, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-stuck-log-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const ANSWER_MS = 10_000;
const [CTRL_S, CTRL_Q] = ["\u0013", "\u0011"];
const read = (name: string): string => readFileSync(join(folder, name), "utf8");
const server = (): string[] => ["-server", "-log-level=debug", `-data-dir=${mkdtempSync(join(folder, "data-"))}`];

function shell(command: string) {
  const child = spawn("sh", ["-c", command], { cwd: folder });
  const running = { child, output: "", exited: once(child, "exit") };
  child.stdout.on("data", (chunk) => (running.output += chunk));
  onTestFinished(() => void child.kill("SIGKILL"));
  return running;
}

/** Returns a command that logs numbered lines, and then runs `ending`. */
function logging(json: boolean, count: number, ending: string): string {
  const script = `import { createLogger } from "${checkout}/dist/cli/platform/mod.js";
    const logger = createLogger({ level: "info", json: ${json}, descriptor: 1, nowMs: Date.now });
    for (let line = 0; line < ${count}; line++) {
      await new Promise(setImmediate);
      logger.log("info", "<" + line + "x".repeat(5000) + ">");
    }
    ${ending}`;
  writeFileSync(join(folder, "logging.mjs"), script);
  return `${process.execPath} logging.mjs`;
}

const numbersIn = (text: string): number[] => [...text.matchAll(/<(\d+)x{5000}>/g)].map((match) => Number(match[1]));
const upTo = (count: number): number[] => [...Array(count).keys()];

async function request(address: string, count: number): Promise<void> {
  for (let sent = 0; sent < count; sent++)
    await (await fetch(`${address}/v1/jobs`, { signal: AbortSignal.timeout(ANSWER_MS) })).text();
}

test.each([
  ["socket", true, "exec COMMAND"],
  ["pipe", false, "COMMAND | cat"],
  ["terminal", false, "exec script -qc 'read go; COMMAND' /dev/null"],
])("a stuck %s gets whole lines in order, and then the number of dropped ones", async (kind, json, template) => {
  const ending = `(await import("node:fs")).writeFileSync("${kind}", ""); process.stdin.resume();`;
  const running = shell(template.replace("COMMAND", logging(json, 1000, ending)));
  if (kind === "terminal") running.child.stdin.write(`${CTRL_S}\n`);
  else running.child.stdout.pause();
  await until("all lines are logged", () => existsSync(join(folder, kind)), ANSWER_MS);
  running.child.stdin.write(CTRL_Q);
  running.child.stdout.resume();
  const dropped = await until("the warning", () => /dropped (\d+) lines/.exec(running.output)?.[1]);
  expect(numbersIn(running.output)).toEqual(upTo(1000 - Number(dropped)));
});

test.each(["> last.log 2>&1", "2>&1 | cat > last.log"])("the last lines precede a fatal error: %s", async (target) => {
  await shell(`${logging(false, 100, 'throw new Error("fatal");')} ${target}`).exited;
  expect(numbersIn(read("last.log").split("fatal")[0] ?? "")).toEqual(upTo(100));
});

test("an agent whose output nobody reads still answers, and ends on SIGTERM", async () => {
  const { http, rpc, serf } = await freePorts();
  const flags = `${server().join(" ")} -log-json -bind=127.0.0.1 -http-port=${http} -rpc-port=${rpc} -serf-port=${serf}`;
  const running = shell(`exec ${process.execPath} ${checkout}/bin/drover agent ${flags} 2>&1`);
  await until("the agent has started", () => running.output.includes("agent started"));
  running.child.stdout.pause();
  await request(`http://127.0.0.1:${http}`, 1000);
  running.child.kill();
  expect(await running.exited).toEqual([0, null]);
});

const canFreeze = process.getuid?.() === 0 && existsSync("/dev/loop-control");

test.runIf(canFreeze)("an agent answers while the disk of its log is frozen, and loses no line", async () => {
  const run = (command: string): void => void execFileSync("sh", ["-c", command], { cwd: folder });
  run("mkdir disk && truncate -s 16M image && mkfs.ext4 -q image && mount -o loop image disk");
  onTestFinished(() => run("umount -l disk"));
  writeFileSync(join(folder, "agent.hcl"), 'log_file = "disk/agent.log"');
  const redirect = ["sh", "-c", 'exec "$@" > disk/output.log', "sh"];
  const agent = await AgentProcess.start([...server(), "-config=agent.hcl"], folder, undefined, "health", redirect);
  onTestFinished(() => agent.kill());
  run("fsfreeze -f disk");
  await request(agent.address, 20).finally(() => run("fsfreeze -u disk"));
  expect(await agent.stop()).toBe(0);
  expect(read("disk/agent.log")).toContain("leaving");
  expect(read("disk/output.log")).toBe(read("disk/agent.log"));
});
