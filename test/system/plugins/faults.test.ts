import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { WebSocket } from "ws";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { type AllocRow, eventLines, hasGo, until } from "#test/support";
import { PluginNode } from "./plugin-node.ts";

const withGo = test.skipIf(!hasGo());
const BUILD_MS = 600_000;
const SILENT = "echo $$ >pid; while [ -e pid ]; do sleep 0.1; done";

let node: PluginNode;

beforeAll(async () => {
  if (!hasGo()) return;
  node = new PluginNode();
  await node.install("driver", "shell");
  node.configure("");
  await node.start();
}, BUILD_MS);

afterAll(() => node?.close());

async function processOf(alloc: AllocRow): Promise<ProcessIdentity> {
  return identify(Number(await node.read(alloc, "main/pid")))!;
}

withGo("a task survives a plugin that crashes again before its first fingerprint", async () => {
  const alloc = await node.run("survivor", { Driver: "shell", Config: { script: SILENT } });
  const task = await processOf(alloc);
  writeFileSync(join(node.plugins, "shell.crash"), "");
  process.kill(node.processesOf("shell")[0]!.pid, "SIGKILL");
  await until("the plugin has crashed", () => node.agent.output.includes("it exited with code 2"));
  expect(await node.command("alloc", "exec", alloc.ID, "echo", "alive")).toEqual({ code: 0, out: "alive\n" });
  expect(isSame(task)).toBe(true);
});

withGo("work that finishes while its plugin is paused is neither restarted nor stopped", async () => {
  const task = { Driver: "shell", Config: { script: SILENT } };
  const allocs = await Promise.all([node.run("restarted", task), node.run("stopped", task)]);
  const processes = await Promise.all(allocs.map(processOf));
  const { pid } = node.processesOf("shell")[0]!;
  process.kill(pid, "SIGSTOP");
  for (const alloc of allocs) rmSync(node.pathIn(alloc, "main/pid"));
  await until("the work is done", () => !processes.some(isSame));
  await node.agent.call("/v1/job/stopped", undefined, "DELETE");
  await until("the stop is decided", async () => {
    const [row] = await node.agent.call<AllocRow[]>("/v1/job/stopped/allocations");
    return row?.DesiredStatus === "stop";
  });
  await node.agent.call(`/v1/client/allocation/${allocs[0].ID}/restart`, { TaskName: "main" });
  process.kill(pid, "SIGCONT");
  for (const job of ["stopped", "restarted"])
    expect(eventLines(await node.allocation(job, "complete")).join("\n")).not.toMatch(/Killing|Restart/);
});

withGo("the output of a task that was taken over is still read after the supervisor has died", async () => {
  const script = "until [ -e go ]; do sleep 0.1; done; head -c 300000 /dev/zero; touch written";
  const alloc = await node.run("talker", { Driver: "shell", Config: { script: `${script}; ${SILENT}` } });
  await node.agent.stop();
  await node.start();
  // When this command has run, the new agent has taken over the task.
  await until("the task is known", async () => (await node.command("alloc", "exec", alloc.ID, "true")).code === 0);
  const identity = readFileSync(join(node.folder, "data/client/supervisor/supervisor.json"), "utf8");
  process.kill(Number(/"pid":(\d+)/.exec(identity)?.[1]), "SIGKILL");
  writeFileSync(node.pathIn(alloc, "main/go"), "");
  await until("the task has written its output", () => existsSync(node.pathIn(alloc, "main/written")), 15_000);
});

withGo("a task whose start is never confirmed ends when the agent stops, and when its job is stopped", async () => {
  const alloc = await node.run("hanging", { Driver: "shell", Config: { script: SILENT, hang: true } }, "pending");
  const first = await processOf(alloc);
  await node.agent.stop();
  await until("the first process has ended", () => !isSame(first), 10_000);
  await node.start();
  await until("the task runs again", async () => Number(await node.read(alloc, "main/pid")) !== first.pid);
  const second = await processOf(alloc);
  await node.agent.call("/v1/job/hanging", undefined, "DELETE");
  await node.allocation("hanging", "complete");
  await until("the second process has ended", () => !isSame(second), 10_000);
  expect(node.processesOf("shell")).toHaveLength(1);
});

withGo("a command with a terminal gets the sizes of the window and its input, and ends with its caller", async () => {
  const alloc = await node.run("typing", { Driver: "shell", Config: { script: SILENT } });
  const script = "echo $$ >command; read line; echo $line $WANTS_TERMINAL; exec sleep 600";
  const query = new URLSearchParams({ task: "main", tty: "true", command: JSON.stringify(["sh", "-c", script]) });
  const address = node.agent.address.replace("http", "ws");
  const socket = new WebSocket(`${address}/v1/client/allocation/${alloc.ID}/exec?${query.toString()}`);
  let screen = "";
  socket.on("message", (bytes: Buffer) => {
    const { stdout } = JSON.parse(bytes.toString()) as { stdout?: { data?: string } };
    screen += Buffer.from(stdout?.data ?? "", "base64").toString();
  });
  const command = identify(Number(await node.read(alloc, "main/command")))!;
  await until("the socket is open", () => socket.readyState === WebSocket.OPEN);
  socket.send(JSON.stringify({ tty_size: { height: 30, width: 100 } }));
  socket.send(JSON.stringify({ stdin: { data: btoa("typed\n") } }));
  await until("the command has answered", () => screen.includes("typed"));
  expect(screen).toMatch(/30 rows, 100 columns\ntyped true\n$/);
  socket.close();
  await until("the command has ended", () => !isSame(command));
});
