import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, type TestContext, test } from "vitest";
import { identify } from "#client/process";
import {
  type AllocRow,
  BUSYBOX_IMAGE,
  ContainerDaemon,
  ContainerNode,
  checkout,
  drover,
  eventLines,
  until,
} from "#test/support";

const kinds = ["docker", "podman"] as const;
const withDaemon = test.skipIf(!kinds.every((kind) => ContainerDaemon.isAvailable(kind))).concurrent;
const KILLS = 5;

/** Writes numbered lines to both streams, with a copy in a file, until the test creates the file `stop`. */
const WRITER = `n=0; until [ -e /local/stop ]; do
  lines=$(seq $((n + 1)) $((n + 20))); n=$((n + 20)); echo "$lines"; echo "$lines" >&2; echo "$lines" >>/local/copy; sleep 0.05
done; exit 42`;

async function startNode(kind: ContainerDaemon["kind"], context: TestContext): Promise<ContainerNode> {
  const node = await ContainerNode.start(kind);
  context.onTestFinished(() => node.stop());
  return node;
}

async function command(node: ContainerNode, ...args: string[]): Promise<string> {
  const { code, out } = await drover(args, node.folder, node.agent.address);
  expect(code, out).toBe(0);
  return out;
}

async function logGrows(node: ContainerNode, allocation: AllocRow): Promise<void> {
  const size = (): number => node.read(allocation, "alloc/logs/main.stdout.0").length;
  const before = size();
  await until("the log grows", () => size() > before);
}

async function expectWholeRun(node: ContainerNode): Promise<void> {
  const ended = await node.reached("writer", "failed");
  expect(eventLines(ended).filter((line) => /^(?:Started|Terminated|Driver)/.test(line))).toEqual([
    "Started: Task started by client",
    "Terminated: Exit Code: 42",
  ]);
  for (const stream of ["stdout", "stderr"])
    expect(node.read(ended, `alloc/logs/main.${stream}.0`)).toBe(node.read(ended, "main/local/copy"));
}

const noContainers = ({ daemon }: ContainerNode) =>
  until("no container is left", async () => (await daemon.containers()).length === 0);

withDaemon("a web server on a dynamic port is scaled, updated and stopped", async (context) => {
  const node = await startNode("docker", context);
  const run = (greeting: string) =>
    command(
      node,
      "job",
      "run",
      `-var=image=${BUSYBOX_IMAGE}`,
      `-var=greeting=${greeting}`,
      join(checkout, "examples/container.drover.hcl"),
    );
  const answersAre = (wanted: string) =>
    until(`the instances answer ${wanted}`, async () => {
      const instances = await node.agent.call<{ Address: string; Port: number }[]>("/v1/service/container");
      const answers = instances.map(({ Address, Port }) =>
        fetch(`http://${Address}:${Port}`).then(
          (answer) => answer.text(),
          () => "?",
        ),
      );
      return (await Promise.all(answers)).join("") === wanted;
    });
  await run("one");
  await answersAre("one\n");
  await command(node, "job", "scale", "container", "3");
  await answersAre("one\none\none\n");
  await run("two");
  await answersAre("two\n");
  await command(node, "job", "stop", "container");
  await noContainers(node);
});

withDaemon.for(kinds)(
  "a %s task loses neither output nor its exit code when the agent is killed",
  async (kind, context) => {
    const node = await startNode(kind, context);
    const writer = await node.run("writer", WRITER);
    const containers = await node.daemon.containers();
    for (let kill = 1; kill < KILLS; kill++) {
      await node.agent.kill();
      await node.resumeAgent();
      await logGrows(node, writer);
    }
    expect(await node.daemon.containers()).toEqual(containers);
    await node.run("lasting", "trap 'exit 0' TERM; sleep 900 & wait");
    await node.agent.kill();
    writeFileSync(node.path(writer, "main/local/stop"), "");
    await node.daemon.command("wait", ...containers);
    expect(await command(node, "agent", "stop-tasks", "-data-dir", "data")).toContain("1 task");
    await node.resumeAgent();
    await expectWholeRun(node);
    await noContainers(node);
    // The task has exited with 0, but only because `stop-tasks` interrupted it.
    await node.reached("lasting", "failed");
  },
);

withDaemon("tasks survive a killed dockerd, and the node reports the driver as unhealthy", async (context) => {
  const node = await startNode("docker", context);
  const [{ ID: id }] = await node.agent.call<[{ ID: string }]>("/v1/nodes");
  const driverIs = (isHealthy: boolean) =>
    until(
      `healthy is ${isHealthy}`,
      async () =>
        (await node.agent.call<{ Drivers: { docker: { Healthy: boolean } } }>(`/v1/node/${id}`)).Drivers.docker
          .Healthy === isHealthy,
    );
  const script =
    "echo before; until [ -e /local/away ]; do sleep 0.1; done; echo meanwhile; touch /local/said; trap exit TERM; sleep 900 & wait";
  const restart = { RestartPolicy: { Attempts: 5, Interval: 600e9, Delay: 1e8, Mode: "fail" } };
  const [kept] = await Promise.all([node.run("kept", script, { group: restart }), node.run("unwanted", "sleep 900")]);
  const logIs = (wanted: string) =>
    until(`the log is ${wanted}`, () => node.read(kept, "alloc/logs/main.stdout.0") === wanted);
  await logIs("before\n");

  await node.daemon.kill();
  await node.agent.call("/v1/job/unwanted", undefined, "DELETE");
  writeFileSync(node.path(kept, "main/local/away"), "");
  await until("the task has written", () => existsSync(node.path(kept, "main/local/said")));
  await driverIs(false);
  expect(await command(node, "node", "status", "-verbose", id)).toMatch(
    /docker +true +false +The daemon at \S+ has stopped/,
  );
  await node.agent.kill();
  await node.resumeAgent();
  await node.daemon.resume();
  await driverIs(true);
  await node.reached("unwanted", "complete");
  await logIs("before\nmeanwhile\n");

  // This time dockerd stops the container, and the restart policy starts another one.
  await node.daemon.kill();
  await node.daemon.resume({ liveRestore: false });
  await logIs("before\nmeanwhile\n".repeat(2));
  await node.agent.call("/v1/job/kept", undefined, "DELETE");
  await noContainers(node);
});

withDaemon.for(kinds)("a template that changes while %s is away takes effect afterwards", async (kind, context) => {
  const node = await startNode(kind, context);
  const setValue = (v: string) => node.agent.call("/v1/var/k", { Items: { v } });
  const script = `trap 'echo signalled >>/local/log' HUP; echo started >>/local/log
    until [ -e /local/go ]; do sleep 0.1; done`;
  const run = (name: string, change: object) => {
    const template = { DestPath: "local/v", EmbeddedTmpl: '{{with nomadVar "k"}}{{.v}}{{end}}', Splay: 0, ...change };
    return node.run(name, script, { task: { Templates: [template] } });
  };
  const ChangeScript = { Command: "sh", Args: ["-c", "echo ran >>/local/log"], Timeout: 30e9, FailOnError: true };
  await setValue("1");
  const [finished, signalled, scripted] = await Promise.all([
    run("finished", { ChangeMode: "restart" }),
    run("signalled", { ChangeMode: "signal", ChangeSignal: "SIGHUP" }),
    run("scripted", { ChangeMode: "script", ChangeScript }),
  ]);
  const logOf = (allocation: AllocRow) => node.read(allocation, "main/local/log");
  const statusOf = ({ ID }: AllocRow) => command(node, "alloc", "template", "status", ID);
  const [container = ""] = await node.daemon.containers(finished.ID);
  const pid = (await node.daemon.command("inspect", "--format", "{{.State.Pid}}", container)).trim();

  await node.daemon.kill();
  writeFileSync(node.path(finished, "main/local/go"), "");
  await until("the work is done", () => identify(Number(pid)) === undefined);
  await setValue("2");
  for (const name of ["finished", "signalled", "scripted"])
    await until(`${name} has noticed the change`, async () =>
      (await node.allocations(name)).some((each) => !eventLines(each).at(-1)?.startsWith("Started")),
    );
  context.expect.soft(await statusOf(signalled)).toMatch(/State += pending/);

  await node.daemon.resume();
  await node.reached("finished", "complete");
  context.expect.soft(logOf(finished)).toBe("started\n");
  await until("the script has run", () => logOf(scripted) === "started\nran\n");
  await until("the signal has arrived", () => logOf(signalled) === "started\nsignalled\n");
  await until("the template is current", async () => /State += current/.test(await statusOf(signalled)));
  await node.reached("scripted", "running");
});
