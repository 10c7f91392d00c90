import { fork } from "node:child_process";
import { builtEntry, err, ok, type Result, type Timers } from "#core/base";
import { formatDuration } from "#core/values";
import { timeLimit } from "#client/waiting";
import { type ArtifactSettings, type Download, KILLED, type Notice } from "./protocol.ts";
import { type Holder, Slots } from "./slots.ts";

const HEAP_MIB_MAX = 256;
const TIMER_MS_MAX = 2 ** 31 - 1;
const LONG_WAIT_MS = 5_000;
const STOPPED = err("cancelled", "the download was stopped");
const ENTRY = new URL(builtEntry(import.meta.url, "services/client/artifact/main.js"));

/** Runs the downloads of a node. */
export class Downloader {
  readonly #settings: ArtifactSettings;
  readonly #timers: Timers;
  readonly #slots = new Slots();

  constructor(settings: ArtifactSettings, timers: Timers) {
    this.#settings = settings;
    this.#timers = timers;
  }

  /** Downloads an artifact. It resolves only when the download process has exited, so nothing is written afterwards. */
  async get(
    holder: Holder,
    download: Download,
    signal: AbortSignal,
    onProgress: (bytes: number) => void,
    onLongWait: () => void = () => undefined,
  ): Promise<Result<void>> {
    const notice = this.#timers.after(LONG_WAIT_MS, onLongWait);
    const isGranted = await this.#slots.take(holder, signal);
    notice.cancel();
    if (!isGranted) return STOPPED;
    try {
      return signal.aborted ? STOPPED : await this.#run(download, signal, onProgress);
    } finally {
      this.#slots.release(holder);
    }
  }

  async #run(download: Download, signal: AbortSignal, onProgress: (bytes: number) => void): Promise<Result<void>> {
    const settings = this.#settings;
    const execArgv = [
      `--max-old-space-size=${HEAP_MIB_MAX}`,
      ...(process.platform === "linux" ? ["--use-openssl-ca"] : []),
    ];
    const child = fork(ENTRY, {
      cwd: "/",
      detached: true,
      env: settings.env,
      execArgv,
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    let result: Result<void> | undefined;
    const end = (outcome: Result<void>): Result<void> => {
      if (result === undefined && child.pid !== undefined) killGroup(child.pid);
      return (result ??= outcome);
    };
    const stop = (): void => void end(STOPPED);
    const limitMs = Math.min(settings.timeoutsMs[download.source.kind] || Infinity, TIMER_MS_MAX);
    const tooSlow = `it took more than ${formatDuration(limitMs * 1e6)}, which is the limit in the client's artifact block`;
    const timer = timeLimit(this.#timers, limitMs, () => end(err("timeout", tooSlow)));
    signal.addEventListener("abort", stop);
    child.on("error", (error) => end(err("io", `the download cannot be started: ${error.message}`)));
    child.on("message", (notice: Notice) => {
      if (notice.kind === "progress") onProgress(notice.bytes);
      else end(notice.kind === "done" ? ok(undefined) : err("io", notice.message));
    });
    child.once("spawn", () => child.send({ ...download, settings }));
    await new Promise((resolve) => child.once("close", resolve));
    timer.cancel();
    signal.removeEventListener("abort", stop);
    const how = child.signalCode === "SIGKILL" ? KILLED : `ended unexpectedly (${child.signalCode ?? child.exitCode})`;
    return end(err("io", `the process of the download ${how}`));
  }
}

/** Kills a process group even if its leader is dead, because a crashed download may have left git running. */
function killGroup(leader: number): void {
  try {
    process.kill(-leader, "SIGKILL");
  } catch {
    // All processes of the group have already exited.
  }
}
