import { execFileSync } from "node:child_process";
import { copyFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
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

const SOCKET_CLIENT = String.raw`socket(S, 1, 1, 0); connect(S, pack("SZ108", 1, substr($ENV{NOMAD_UNIX_ADDR}, 7))) or die $!;
syswrite(S, "GET /v1/regions HTTP/1.0\r\nX-Nomad-Token: $ENV{NOMAD_TOKEN}\r\n\r\n"); print <S>;`;

/**
 * Calls the Task API from a task. Busybox cannot connect to Unix sockets, so the task gets a copy of the host's Perl.
 */
async function useTaskApi(node: ContainerNode, driver: string): Promise<void> {
  const script =
    "cd /local; until [ -e client ]; do sleep 0.1; done; ./ld-* --library-path . ./perl client >answer 2>&1; true";
  const isolated = driver === "exec" && { Config: { command: "/bin/sh", args: ["-c", script] } };
  const task = { Driver: driver, Identity: { Env: true }, ...(isolated || { User: "1234" }) };
  const allocation = await node.run(`api-${driver}`, script, { task });
  const libraries = execFileSync("ldd", ["/usr/bin/perl"]).toString().match(/\/\S+/g) ?? [];
  for (const file of ["/usr/bin/perl", ...libraries])
    copyFileSync(file, node.path(allocation, `main/local/${basename(file)}`));
  writeFileSync(node.path(allocation, "main/local/client"), SOCKET_CLIENT);
  await node.reached(`api-${driver}`, "complete");
  expect(node.read(allocation, "main/local/answer")).toContain('["global"]');
}

describe
  .skipIf(!isPossible)
  .concurrent("terminals of alloc exec and the Task API work in isolated tasks", { timeout: 240_000 }, () => {
    test("with docker and exec", async ({ onTestFinished }) => {
      const node = await ContainerNode.start("docker");
      onTestFinished(() => node.stop(), 60_000);
      const isolated = { Driver: "exec", Config: { command: "/bin/sh", args: ["-c", TASK] } };
      await Promise.all([
        useTerminal(node, "container"),
        useTerminal(node, "isolated", isolated),
        useTaskApi(node, "docker"),
        useTaskApi(node, "exec"),
      ]);
    });

    test("with podman", async ({ onTestFinished }) => {
      const node = await ContainerNode.start("podman");
      onTestFinished(() => node.stop(), 60_000);
      await Promise.all([useTerminal(node, "container"), useTaskApi(node, "podman")]);
    });
  });
