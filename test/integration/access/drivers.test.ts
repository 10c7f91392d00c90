import { describe, expect, test } from "vitest";
import { canIsolate } from "#test/isolation";
import { ContainerDaemon, ContainerNode } from "#test/support";
import { RunningCommand } from "./terminal.ts";

const TASK = "exec sleep 900";
const SESSION =
  "until stty size | grep ^30; do sleep 0.1; done; until stty size | grep ^41; do sleep 0.1; done; read code; exit $code";
const isPossible = canIsolate() && ContainerDaemon.isAvailable("docker") && ContainerDaemon.isAvailable("podman");

async function useTerminal(node: ContainerNode, job: string, task: object = {}): Promise<void> {
  const allocation = await node.run(job, TASK, { task });
  const shell = await RunningCommand.start(node.agent, ["alloc", "exec", allocation.ID, "sh", "-c", SESSION], {
    rows: 30,
    columns: 100,
  });
  await shell.sees(/30 100/);
  shell.session.resize(41, 121);
  await shell.sees(/41 121/);
  shell.type("7\r");
  expect(await shell.session.exited).toBe(7);
  await node.agent.call(`/v1/job/${job}`, undefined, "DELETE");
  await node.reached(job, "complete");
}

describe
  .skipIf(!isPossible)
  .concurrent("alloc exec passes on the size, the keys and the exit code", { timeout: 240_000 }, () => {
    test("with docker and exec", async ({ onTestFinished }) => {
      const node = await ContainerNode.start("docker");
      onTestFinished(() => node.stop(), 60_000);
      const isolated = { Driver: "exec", Config: { command: "/bin/sh", args: ["-c", TASK] } };
      await Promise.all([useTerminal(node, "container"), useTerminal(node, "isolated", isolated)]);
    });

    test("with podman", async ({ onTestFinished }) => {
      const node = await ContainerNode.start("podman");
      onTestFinished(() => node.stop(), 60_000);
      await useTerminal(node, "container");
    });
  });
