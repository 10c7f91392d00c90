import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { Worker } from "node:worker_threads";
import { builtEntry, failureOf, type Logger } from "#core/base";
import { canCreateCgroups, resumeAbandoned } from "#client/cgroup";
import { recordedRuns } from "./places.ts";
import { attempt } from "./proc.ts";
import { recordedProcesses } from "./run.ts";

const ENTRY = builtEntry(import.meta.url, "services/client/supervisor/file-guard-main.js");
const RESTART_MS = 5_000;

const MESSAGES = {
  paused:
    "the task was paused for a moment, because it seemed to hold the lock of a file or folder that the node needed",
  killed: "the task was killed, because its long system calls kept a file or folder locked and held up the node",
};
const ADVICE = "write in smaller pieces, and keep large files away from logs and templates, for example in alloc/data";
const STUCK_ADVICE = "check the disk; if it works, stop the allocation that owns the path";

/** Names the processes to protect, or the control group of a run. A run without one is forgotten. */
export type GuardOrder =
  | { readonly pids: readonly number[] }
  | { readonly runId: string; readonly cgroup: string | undefined };

export type GuardReport =
  | { readonly kind: "paused" | "killed"; readonly runId: string }
  | { readonly kind: "stuck"; readonly path: string };

/**
 * Frees the agent and the supervisor when they wait for a file or folder that a task has locked in the kernel; see
 * docs/isolation.md. The work is done in a thread of its own, which starts with the first run that has a control group.
 */
export class FileGuard {
  readonly #name: string;
  readonly #logger: Logger;
  readonly #notify: (runId: string, message: string) => void;
  readonly #cgroups = new Map<string, string>();
  #pids = [process.pid];
  #worker: Worker | undefined;
  #isEnabled = canCreateCgroups();

  constructor(runs: string, logger: Logger, notify: (runId: string, message: string) => void) {
    this.#name = createHash("sha256").update(runs).digest("hex").slice(0, 16);
    this.#logger = logger;
    this.#notify = notify;
    if (!this.#isEnabled) return;
    resumeAbandoned(this.#name);
    // A restarted agent uses the folders of its tasks before it attaches to their runs.
    for (const runId of attempt(() => recordedRuns(runs)) ?? []) {
      const processes = recordedProcesses(runs, runId);
      if (processes?.kind === "cgroup") this.add(runId, processes.cgroup);
    }
  }

  watch(pid: number | undefined): void {
    if (pid === undefined || this.#pids.includes(pid)) return;
    this.#pids = [...this.#pids.filter((known) => existsSync(`/proc/${known}`)), pid];
    this.#send({ pids: this.#pids });
  }

  /** `cgroup` is a part of the path of the run's control group that no other group has. */
  add(runId: string, cgroup: string | undefined): void {
    if (!cgroup) return;
    this.#cgroups.set(runId, cgroup);
    if (this.#worker) this.#send({ runId, cgroup });
    else this.#start();
  }

  delete(runId: string): void {
    if (this.#cgroups.delete(runId)) this.#send({ runId, cgroup: undefined });
  }

  close(): void {
    this.#isEnabled = false;
    void this.#worker?.terminate();
  }

  #start(): void {
    if (!this.#isEnabled) return;
    try {
      this.#worker = new Worker(new URL(ENTRY), { workerData: this.#name, execArgv: [] });
    } catch (error) {
      return this.#failed(error);
    }
    this.#worker.on("message", (report: GuardReport) => this.#heard(report));
    this.#worker.on("error", (error) => this.#failed(error)).unref();
    this.#send({ pids: this.#pids });
    for (const [runId, cgroup] of this.#cgroups) this.#send({ runId, cgroup });
  }

  #failed(error: unknown): void {
    this.#logger.log("warn", `the guard against locked files has failed and will restart: ${failureOf(error).message}`);
    this.#worker = undefined;
    setTimeout(() => this.#worker ?? this.#start(), RESTART_MS).unref();
  }

  #send(order: GuardOrder): void {
    this.#worker?.postMessage(order);
  }

  #heard(report: GuardReport): void {
    if (report.kind === "stuck") {
      const fields = { path: report.path, hint: STUCK_ADVICE };
      return this.#logger.log("warn", "the node has waited a long time for the lock of a file or folder", fields);
    }
    this.#logger.log("warn", MESSAGES[report.kind], { run: report.runId, hint: ADVICE });
    this.#notify(report.runId, `${MESSAGES[report.kind]}; ${ADVICE}`);
  }
}
