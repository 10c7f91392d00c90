import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { identify, isSame, type ProcessIdentity, processStat, sendSignal } from "#client/process";
import { type AllocRow, checkout, eventLines, hasGo, killStrays, rootComponents, until } from "#test/support";
import { PluginNode } from "./plugin-node.ts";

const suite = describe.skipIf(!hasGo());
const BUILD_MS = 600_000;
const BLOCKS = `
plugin "shell-driver" {
  config {
    pool { size = 1 }
    pool { size = 2 }
  }
}
plugin "boxed" { args = ["-name", "boxed", "-own-network"] }
plugin "impostor" { args = ["-name", "raw_exec"] }
plugin "raw-exec" {}
plugin "downloaded" {}
`;
const COUNTER = "echo $$ >pid; n=0; until [ -e stop ]; do n=$((n + 1)); echo $n; sleep 0.05; done; exit 7";
/** This task writes no output, so it does not die when its pipes are closed. */
const SILENT = "echo $$ >pid; while [ -e pid ]; do sleep 0.1; done";
const RESTARTS = { RestartPolicy: { Attempts: 1, Interval: 600e9, Delay: 1e8, Mode: "fail" } };

let node: PluginNode;

beforeAll(async () => {
  if (!hasGo()) return;
  node = new PluginNode();
  for (const file of ["shell-driver", "boxed", "impostor", "writable"]) await node.install("driver", file);
  chmodSync(join(node.plugins, "writable"), 0o777);
  writeFileSync(join(node.plugins, "backup.sh"), "#!/bin/sh\necho usage\n", { mode: 0o755 });
  writeFileSync(join(node.plugins, "downloaded"), "", { mode: 0o644 });
  node.configure(BLOCKS);
  await node.start();
}, BUILD_MS);

afterAll(() => node?.close());

function shell(script: string, more: object = {}): object {
  return { Driver: "shell", Config: { script, ...more } };
}

async function processOf(alloc: AllocRow): Promise<ProcessIdentity> {
  return identify(Number(await node.read(alloc, "main/pid")))!;
}

async function killPlugin(): Promise<void> {
  const [old] = node.processesOf("shell-driver");
  process.kill(old!.pid, "SIGKILL");
  await until("the plugin is gone", () => !isSame(old!));
}

function jobFile(driver: string, config: string): string {
  const task = `task "main" {\n      driver = "${driver}"\n      config {\n        ${config}\n      }\n    }`;
  writeFileSync(join(node.folder, "job.hcl"), `job "file" {\n  type = "batch"\n  group "g" {\n    ${task}\n  }\n}\n`);
  return "job.hcl";
}

suite("a driver plugin", () => {
  test("is configured by its own schema, and writes to the agent's log", async () => {
    const { Attributes, Drivers } = await node.node();
    expect(Attributes).toMatchObject({
      "driver.shell": "1",
      "driver.shell.greeting": "hello",
      "driver.shell.pools": "2",
    });
    expect(Drivers).toMatchObject({ shell: { Healthy: true }, boxed: { Healthy: true }, raw_exec: { Healthy: false } });
    expect(node.agent.output).toMatch(/WARN.*shell-driver.*configured first_port=14000/);
    expect(node.agent.output).toContain("shell prints to its standard output");
    expect(JSON.stringify(await node.agent.call("/v1/nodes"))).not.toContain("TaskSchema");
  });

  test.each([
    /writable is not used: other users may write to .*chmod go-w/,
    /backup.sh is not used: it (printed "usage"|exited with code 0)/,
    /plugin "downloaded" has no effect.*chmod \+x/,
    /impostor is not used: Drover itself already provides the driver "raw_exec"/,
    /plugin "raw-exec" has no effect.*\n?.*did you mean \\?"raw_exec/,
  ])("that cannot be used is explained: %s", (text) => {
    expect(node.agent.output).toMatch(text);
  });

  test("gets the config of a job file, and its output and events arrive", async () => {
    const config =
      'script = "echo $SEEN_CONFIG; echo oh >&2"\nserial = 9007199254740993\nlabels { dc = "${node.datacenter}" }';
    expect(await node.command("job", "run", "-detach", jobFile("shell", config))).toMatchObject({ code: 0 });
    const alloc = await node.allocation("file", "complete");
    expect(await node.read(alloc)).toBe("0.5 9007199254740993 [map[dc:dc1]]\n");
    expect(await node.read(alloc, "alloc/logs/main.stderr.0")).toBe("oh\n");
    expect(eventLines(alloc)).toContain("Driver: Unpacking the script");
    expect(existsSync(node.pathIn(alloc, "main/destroyed"))).toBe(true);
  });

  test.each([
    ["validate", "shell", 'scrip = "true"', /job.hcl\D+7\b[^]*shell has no setting "scrip"; did you mean "script"\?/],
    ["plan", "shell", 'script = "true"\nweight = "heavy"', /job.hcl\D+8\b[^]*weight has the wrong type/],
    ["run", "shell", "", /job.hcl\D+6\b[^]*script must be set/],
    ["run", "shel", "", /job.hcl\D+5\b[^]*has no driver "shel".*Did you mean "shell"\?/],
  ])("lets job %s refuse driver %s with the config %j", async (verb, driver, config, text) => {
    const { code, out } = await node.command("job", verb, jobFile(driver, config));
    expect(out).toMatch(text);
    expect(code).not.toBe(0);
  });

  test("has its start repeated only if that can help", async () => {
    const failures = async (id: string, task: object) =>
      eventLines(await node.run(id, task, "failed", RESTARTS)).filter((line) => line.startsWith("Driver F"));
    expect(await failures("busy", shell("true", { busy: true }))).toEqual(
      Array(2).fill("Driver Failure: the driver is busy"),
    );
    expect(await failures("wrong", shell("true", { weight: "${node.datacenter}" }))).toEqual([
      "Driver Failure: failed to parse config: weight has the wrong type: a number is required",
    ]);
  });

  test("runs commands and scripts, sends signals, measures, and stops a task with its own signal", async () => {
    const script = "trap 'echo got >signalled' USR1; trap 'exit 3' TERM; echo up; while :; do sleep 0.05; done";
    const ChangeScript = { Command: "/bin/sh", Args: ["-c", "echo $CALLED_BY >script"], Timeout: 20e9 };
    const EmbeddedTmpl = '{{ range nomadVarList "nomad/jobs/live" }}{{ .Path }}{{ end }}';
    const Templates = [{ EmbeddedTmpl, DestPath: "local/list", ChangeMode: "script", ChangeScript, Splay: 0 }];
    const alloc = await node.run("live", { ...shell(script), KillTimeout: 20e9, Templates });
    await node.agent.call("/v1/var/nomad/jobs/live", { Items: { a: "b" } });
    await node.read(alloc);
    const words = ["alloc", "exec", "-t=false", alloc.ID, "sh", "-c", "cat; echo $NOMAD_TASK_NAME >&2; exit 4"];
    const input = "x".repeat(300_000);
    const env = { ...process.env, DROVER_ADDR: node.agent.address };
    const ran = spawnSync(process.execPath, [join(checkout, "bin/drover"), ...words], { input, env, encoding: "utf8" });
    expect([ran.status, ran.stdout === input, ran.stderr]).toEqual([4, true, "main\n"]);
    await node.agent.call(`/v1/client/allocation/${alloc.ID}/signal`, { Signal: "SIGUSR1" });
    expect(await node.read(alloc, "main/signalled")).toBe("got\n");
    type Usage = { ResourceUsage: { CpuStats: { Percent: number }; MemoryStats: { RSS: number } } };
    const { ResourceUsage } = await node.agent.call<Usage>(`/v1/client/allocation/${alloc.ID}/stats`);
    expect(ResourceUsage.MemoryStats.RSS).toBe(5 << 20);
    expect(Math.abs(ResourceUsage.CpuStats.Percent - 40)).toBeLessThan(20);
    expect(await node.read(alloc, "main/script")).toBe("ExecTask\n");
    await node.agent.call("/v1/job/live", undefined, "DELETE");
    expect(eventLines(await node.allocation("live", "complete"))).toContain("Terminated: Exit Code: 3");
  });

  test.skipIf(!rootComponents("/usr/sbin/ip"))(
    "may create the network of a group, or be unable to join one",
    async () => {
      const group = { Networks: [{ Mode: "none" }] };
      const same = '[ "$(stat -Lc %i /proc/self/ns/net)" = "$(stat -Lc %i /run/netns/$NOMAD_ALLOC_ID)" ]';
      const alloc = await node.run("boxed", { Driver: "boxed", Config: { script: same } }, "complete", group);
      await until("the network is removed", () => !existsSync(`/run/netns/plugin-${alloc.ID}`));
      const refused = await node.run("unboxed", shell("true"), "failed", group);
      expect(eventLines(refused).join()).toContain("the driver shell cannot join the network of a group");
    },
  );
});

suite("a task of a driver plugin", () => {
  test("keeps running, and loses no output, while the plugin, the supervisor and the agent are killed", async () => {
    const alloc = await node.run("counter", shell(COUNTER));
    const task = await processOf(alloc);
    await killPlugin();
    const ran = await node.command("alloc", "exec", alloc.ID, "echo", "recovered");
    expect(ran).toEqual({ code: 0, out: "recovered\n" });
    const [orphan] = node.processesOf("shell-driver");
    await node.agent.kill();
    const identity = readFileSync(join(node.folder, "data/client/supervisor/supervisor.json"), "utf8");
    process.kill(Number(/"pid":(\d+)/.exec(identity)?.[1]), "SIGKILL");
    await node.start();
    expect([isSame(task), isSame(orphan!), node.processesOf("shell-driver").length]).toEqual([true, false, 1]);
    await node.agent.stop();
    expect(node.processesOf("shell-driver")).toEqual([]);
    writeFileSync(node.pathIn(alloc, "main/stop"), "");
    await until("the task has ended", () => !isSame(task));
    await node.start();
    const events = eventLines(await node.allocation("counter", "failed"));
    expect(events.filter((line) => /^(Started|Terminated)/.test(line))).toEqual([
      "Started: Task started by client",
      "Terminated: Exit Code: 7",
    ]);
    const lines = (await node.read(alloc)).trim().split("\n");
    expect(lines).toEqual(lines.map((_, at) => String(at + 1)));
  });

  test("is started again after the whole node has died, and never runs twice after an unconfirmed start", async () => {
    const lost = await node.run("lost", shell(COUNTER), "running", RESTARTS);
    const hanging = await node.run("hanging", shell(SILENT, { hang: true }), "pending");
    const [first, unconfirmed] = [await processOf(lost), await processOf(hanging)];
    await node.agent.kill();
    process.kill(-processStat(first.pid)!.group, "SIGKILL");
    await node.start();
    expect(isSame(unconfirmed)).toBe(false);
    await node.agent.call("/v1/job/hanging", undefined, "DELETE");
    await node.allocation("hanging", "complete");
    // A start that the agent has not yet confirmed would be repeated without using up a restart.
    await until(
      "the second start is reported",
      async () =>
        eventLines(await node.allocation("lost", "running")).filter((line) => line.startsWith("Started")).length === 2,
    );
    await until("the task runs again", async () => ![0, first.pid].includes(Number(await node.read(lost, "main/pid"))));
    const second = await processOf(lost);
    await node.agent.kill();
    killStrays(node.folder);
    sendSignal(second, constants.signals.SIGKILL);
    await node.start();
    const events = eventLines(await node.allocation("lost", "failed"));
    expect(events.filter((line) => line.includes("the plugin has lost the task: the process is gone"))).toHaveLength(2);
  });

  test("outlasts the removal of its plugin, and is ended by agent stop-tasks", async () => {
    const task = await processOf(await node.run("lasting", shell(SILENT)));
    await node.agent.stop();
    renameSync(join(node.plugins, "shell-driver"), join(node.folder, "away"));
    await node.start();
    await until("the driver is unhealthy", async () =>
      (await node.node()).Drivers["shell"]?.HealthDescription.includes(
        "shell-driver is not running: it cannot be read",
      ),
    );
    await node.agent.stop();
    expect((await node.stopTasks()).out).toMatch(/shell-driver may still be running/);
    renameSync(join(node.folder, "away"), join(node.plugins, "shell-driver"));
    expect(await node.stopTasks()).toMatchObject({ code: 0, out: expect.stringContaining("1 task") as string });
    expect([isSame(task), node.processesOf("shell-driver")]).toEqual([false, []]);
  });
});

suite("an agent", () => {
  test("fails the tasks of a driver that has got another name", async () => {
    await node.start();
    await node.run("renamed", { Driver: "boxed", Config: { script: SILENT } });
    await node.agent.stop();
    node.configure(BLOCKS.replace('"-name", "boxed"', '"-name", "other"'));
    await node.start();
    expect(eventLines(await node.allocation("renamed", "failed")).join()).toContain('"boxed" is no longer available');
  });

  test("applies user.denylist to the plugins that user.checked_drivers names", async () => {
    await node.agent.stop();
    node.configure(`${BLOCKS}client {\noptions = { "user.checked_drivers" = "exec, shell" }\n}\n`);
    await node.start();
    for (const [at, User] of ["root", "0:0"].entries())
      expect(eventLines(await node.run(`denied-${at}`, { ...shell("true"), User }, "failed")).join()).toContain(
        `running as user "${User}" is disallowed`,
      );
    await node.run("unchecked", { Driver: "boxed", Config: { script: "true" }, User: "root" }, "complete");
  });

  test("prefers the file with a plugin block to a copy without one", async () => {
    await node.agent.stop();
    await node.install("driver", "old-copy");
    node.configure(BLOCKS);
    await node.start();
    expect(node.agent.output).toContain('old-copy is not used: shell-driver already provides the driver "shell"');
  });

  test("applies a block that has the name of the plugin instead of that of its file", async () => {
    await node.agent.stop();
    node.configure(BLOCKS.replace('"shell-driver" {\n  config {', '"shell" {\n  config {\ngreeting = "restricted"'));
    await node.start();
    await until(
      "the block applies",
      async () => (await node.node()).Attributes["driver.shell.greeting"] === "restricted",
    );
    expect(node.agent.output).not.toContain('plugin "shell" has no effect');
  });

  test("refuses to start if a plugin block does not fit the schema of the plugin", async () => {
    await node.agent.stop();
    node.configure('plugin "boxed" {\nconfig { greting = "hi" }\n}\n');
    const output = await node.start().catch(String);
    expect(output).toMatch(/plugin "boxed" in the agent's configuration: .*did you mean "greeting"/);
    expect(output).not.toContain("it is started again");
    await until("no plugin is left", () => node.processesOf("boxed").length === 0);
  });
});
