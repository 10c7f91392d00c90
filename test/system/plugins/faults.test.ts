import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { type AllocRow, hasGo, until } from "#test/support";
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
