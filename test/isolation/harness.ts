import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Logger, Timers } from "#core/base";
import type { Exit } from "#core/runner";
import type { Driver, DriverContext, DriverPlugin, LaunchRequest } from "#client/driver/contract";
import { exec } from "#client/driver/exec";
import { SupervisorLink } from "#client/supervisor";
import { allocPlaces, closeAllocDirectory, makeAllocDirectory, makeTaskDirectory, taskPlaces } from "#client/task";

const NOBODY = { uid: 65_534, gid: 65_534 };

// This file also runs in a slow emulated guest, so its timers take `SLOWNESS` times as long. It defines its own
// helpers, because loading the usual test helpers there would take minutes.
const SLOWNESS = 20;
const WAIT_MS = 120_000;
const silent: Logger = { log: () => {}, child: () => silent };
const patientTimers: Timers = {
  after(delayMs, run) {
    const timer = setTimeout(run, delayMs * SLOWNESS);
    return { cancel: () => clearTimeout(timer) };
  },
};

export async function until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
  const deadlineMs = performance.now() + WAIT_MS;
  while (!(await holds())) {
    assert.ok(performance.now() < deadlineMs, `${what}: not within ${WAIT_MS} ms`);
    await sleep(50);
  }
}

interface StartedTask {
  readonly runId: string;
  readonly pid: number;
  readonly exited: Promise<Exit>;
  readonly notices: readonly string[];
  /** Returns stdout, followed by stderr. */
  output(): string;
  printed(text: string): Promise<unknown>;
}

/** Runs tasks with real drivers and a real supervisor, but without an agent. */
export class DriverHarness {
  readonly folder = mkdtempSync(join(tmpdir(), "drover-driver-"));
  readonly #supervisor = new SupervisorLink({
    directory: join(this.folder, "supervisor"),
    timers: patientTimers,
    logger: silent,
  });
  readonly exec = this.driver(exec);

  driver(
    plugin: DriverPlugin,
    options: Record<string, unknown> = {},
    isolation: Partial<DriverContext["isolation"]> = {},
    more: Partial<DriverContext> = {},
  ): Driver {
    const created = plugin.create(options, {
      nodeId: randomUUID(),
      nodeName: "test",
      stateDirectory: this.folder,
      supervisor: this.#supervisor,
      hostEnv: process.env,
      ownUid: 0,
      isolation: { chrootEnv: {}, cgroupParent: "drover.slice", clientOptions: {}, isOptional: false, ...isolation },
      clock: { nowMs: () => Date.now(), monotonicMs: () => performance.now() },
      timers: patientTimers,
      logger: silent,
      closed: new AbortController().signal,
      ...more,
    });
    if (!created.ok) assert.fail(created.failure.message);
    return created.value;
  }

  /** Creates the folders for a task that runs a shell script. */
  request(script: string, more: Partial<LaunchRequest> = {}): LaunchRequest {
    const allocId = randomUUID();
    mkdirSync(join(this.folder, "allocs"), { recursive: true });
    const alloc = allocPlaces(join(this.folder, "allocs"), allocId);
    const task = taskPlaces(alloc, "main");
    assert.ok(closeAllocDirectory(alloc).ok);
    assert.ok(makeAllocDirectory(alloc, [NOBODY]).ok && makeTaskDirectory(task, NOBODY).ok);
    const names = { taskName: "main", groupName: "work", jobId: "test", jobName: "test", namespace: "default" };
    return {
      ...names,
      runId: allocId,
      allocId,
      taskDirectory: task.root,
      allocDirectory: alloc.shared,
      env: { PATH: "/usr/sbin:/usr/bin:/bin" },
      user: "",
      logs: { directory: alloc.logs, prefix: "main", maxFiles: 1, maxFileSizeBytes: 1_000_000, disabled: false },
      cores: [],
      resources: { cpuMhz: 1000, memoryMb: 32, memoryMaxMb: 0 },
      mounts: [],
      ports: [],
      network: undefined,
      resolvFile: undefined,
      ...more,
      config: { command: "sh", args: ["-c", script], ...more.config },
    };
  }

  /** Starts a task. The promise rejects with the driver's message if that fails. */
  async start(request: LaunchRequest, driver = this.exec): Promise<StartedTask> {
    let report: (exit: Exit) => void;
    const notices: string[] = [];
    const exited = new Promise<Exit>((resolve) => (report = resolve));
    const started = await driver.start(request, {
      exited: (exit) => report(exit),
      noticed: (message) => notices.push(message),
    });
    if (!started.ok) throw new Error(started.failure.message);
    const logs = ["stdout", "stderr"].map((stream) => join(request.logs.directory, `main.${stream}.0`));
    const output = (): string => logs.map((log) => (existsSync(log) ? readFileSync(log, "utf8") : "")).join("");
    const printed = (text: string): Promise<unknown> => until(`the task prints ${text}`, () => output().includes(text));
    return { runId: request.runId, pid: started.pid, exited, notices, output, printed };
  }

  /** Runs a script and waits until it exits. */
  async run(script: string, more: Partial<LaunchRequest> = {}, driver = this.exec): Promise<Exit & { output: string }> {
    const task = await this.start(this.request(script, more), driver);
    return { ...(await task.exited), output: task.output() };
  }

  async close(): Promise<void> {
    await this.exec.forgetOthers(new Set());
    this.#supervisor.end();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
