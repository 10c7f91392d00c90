import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Logger, orThrow, type Timers } from "#core/base";
import type { Exit } from "#core/runner";
import type { LaunchRequest } from "#client/driver/contract";
import { openPlugins } from "#client/plugin";
import { identify, isSame } from "#client/process";
import { SupervisorLink } from "#client/supervisor";
import { systemClock, systemTimers } from "#cli/platform";
import { hasGo, killStrays, until } from "#test/support";
import { PluginNode } from "./plugin-node.ts";

const BUILD_MS = 600_000;

function requestIn(folder: string): LaunchRequest {
  const taskDirectory = join(folder, "main");
  mkdirSync(taskDirectory);
  return {
    runId: "run-1",
    allocId: "a",
    taskName: "main",
    groupName: "g",
    jobId: "j",
    jobName: "j",
    namespace: "default",
    taskDirectory,
    allocDirectory: folder,
    env: { PATH: "/usr/bin:/bin" },
    user: "",
    config: { script: "echo $$ >pid.new; mv pid.new pid; while [ -e pid ]; do sleep 0.1; done" },
    logs: { directory: folder, prefix: "main", maxFiles: 1, maxFileSizeBytes: 1, disabled: true },
    cores: [],
    resources: { cpuMhz: 20, memoryMb: 16, memoryMaxMb: 0 },
    mounts: [],
    ports: [],
    network: undefined,
    resolvFile: undefined,
  };
}

test.skipIf(!hasGo())(
  "a plugin that hangs is killed, and a task that it stays away from fails and is killed when it returns",
  async () => {
    const node = new PluginNode();
    await node.install("driver", "shell");
    // The limits are seconds and minutes, so time passes faster while the plugin is broken.
    let speed = 1;
    const timers: Timers = {
      after: (delayMs, run) => systemTimers.after(delayMs < 5_000 ? delayMs : delayMs / speed, run),
    };
    const lines: string[] = [];
    const logger: Logger = { log: (_, message) => void lines.push(message), child: () => logger };
    const abort = new AbortController();
    const processor = { cores: 1, mhz: 1000, totalMhz: 1000 };
    const settings = { directory: node.plugins, blocks: new Map(), ports: { min: 14_000, max: 14_512 }, processor };
    const opened = await openPlugins(["shell"], settings, {
      nodeId: "n",
      nodeName: "n",
      stateDirectory: join(node.folder, "state"),
      supervisor: new SupervisorLink({ directory: join(node.folder, "supervisor"), timers, logger }),
      hostEnv: process.env,
      ownUid: 1,
      isolation: { chrootEnv: {}, cgroupParent: "", clientOptions: {}, isOptional: false },
      clock: systemClock,
      timers,
      logger,
      closed: abort.signal,
    });
    onTestFinished(async () => {
      abort.abort();
      await orThrow(opened).ended();
      killStrays(node.folder);
      rmSync(node.folder, { recursive: true, force: true });
    });
    const driver = orThrow(opened).drivers[0]!;
    let exit: Exit | undefined;
    const watcher = { exited: (result: Exit) => (exit = result), noticed: () => undefined };
    expect(await driver.start(requestIn(node.folder), watcher)).toMatchObject({ ok: true });
    const pidFile = join(node.folder, "main/pid");
    await until("the task runs", () => existsSync(pidFile));
    const task = identify(Number(readFileSync(pidFile, "utf8")))!;

    const brief = { ...requestIn(mkdtempSync(join(node.folder, "brief-"))), runId: "run-2", allocId: "b" };
    await new Promise((exited) => void driver.start({ ...brief, config: { script: "true" } }, { ...watcher, exited }));
    expect([driver.exitTimeMs?.(brief.runId), driver.exitTimeMs?.("run-1")]).toEqual(["unknown", undefined]);
    await driver.release(brief.runId);

    speed = 500;
    process.kill(node.processesOf("shell")[0]!.pid, "SIGSTOP");
    rmSync(join(node.plugins, "shell"));
    expect((await until("the task counts as lost", () => exit)).unknownCause).toContain("shell is not running");
    expect(lines.join("\n")).toContain("it was killed, because it did not answer its health checks");
    expect([isSame(task), (await driver.fingerprint()).healthy]).toEqual([true, false]);

    speed = 1;
    await driver.release("run-1");
    await node.install("driver", "shell");
    await until("the task is killed", () => !isSame(task));
    expect(await driver.fingerprint()).toMatchObject({ healthy: true });
  },
  BUILD_MS,
);
