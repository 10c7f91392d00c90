import { spawn, spawnSync } from "node:child_process";
import { closeSync, constants, existsSync, openSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { err, type Logger, ok, type Result, type TimerHandle, type Timers } from "#core/base";
import { checkEnvoyVersion } from "#core/mesh";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { EnvoyAdmin } from "#integrations/envoy-admin";
import { openIn, type RunFolder } from "#mesh/local";

const WATCH_MS = 200;
const RESTART_FIRST_MS = 100;
const RESTART_MAX_MS = 5_000;
/** After Envoy has run for this long, its restart backoff is reset. */
const STEADY_MS = 60_000;
/** The time that Envoy keeps the connections of a listener whose configuration was replaced. */
const DRAIN_SECONDS = 5;
/**
 * How long a proxy that is shutting down keeps accepting connections. Callers need this time to learn from Consul that
 * the proxy is gone.
 */
const FAREWELL_MS = 1_000;
/** The maximum wait for open requests. It is longer than Envoy's default request timeout of 15 s. */
const FINISH_MS = 20_000;
const END_MS = 2_000;
const POLL_MS = 50;
const LOG_FLAGS = constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NOFOLLOW;

export interface EnvoyRunnerOptions {
  readonly binary: string;
  readonly folder: RunFolder;
  readonly extraArguments: readonly string[];
  readonly timers: Timers;
  readonly nowMs: () => number;
  readonly logger: Logger;
  /** Called when an Envoy process is started or adopted. `envoy` is undefined if it could not be started. */
  readonly changed: (envoy: ProcessIdentity | undefined) => void;
}

/** Finds Envoy on the PATH, or at the given path, and checks its version. */
export function findEnvoy(named: string | undefined, path: string | undefined): Result<string> {
  const places = named === undefined ? (path ?? "").split(delimiter).map((folder) => join(folder, "envoy")) : [named];
  const binary = places.find((place) => existsSync(place));
  if (binary === undefined)
    return err("not_found", named === undefined ? "no Envoy in any folder of the PATH" : `no Envoy at ${named}`, {
      field: "-envoy",
      hint: "install Envoy, or name its path with -envoy; -bootstrap prints the configuration for an Envoy that you start yourself",
    });
  const asked = spawnSync(binary, ["--version"], { encoding: "utf8", timeout: 10_000 });
  const version = checkEnvoyVersion(binary, asked.error?.message ?? asked.stdout);
  return version.ok ? ok(binary) : version;
}

/**
 * Keeps one Envoy running. Envoy is a detached process: if this process dies, Envoy continues with its last
 * configuration, and the next `EnvoyRunner` adopts it.
 */
export class EnvoyRunner {
  readonly #options: EnvoyRunnerOptions;
  readonly admin: EnvoyAdmin;
  #envoy: ProcessIdentity | undefined;
  #timer: TimerHandle | undefined;
  #startedMs = 0;
  #restarts = 0;
  #isEnding = false;

  constructor(options: EnvoyRunnerOptions) {
    this.#options = options;
    this.admin = new EnvoyAdmin({ socketPath: options.folder.adminSocket });
  }

  get envoy(): ProcessIdentity | undefined {
    return this.#envoy;
  }

  /** Adopts the Envoy that an earlier process left running, or starts one. */
  start(left: ProcessIdentity | undefined): void {
    if (left) {
      this.#envoy = left;
      this.#startedMs = this.#options.nowMs();
      this.#options.logger.log("info", "adopted the running Envoy", { pid: left.pid });
      this.#options.changed(left);
    } else this.#spawn();
    this.#watch();
  }

  /** Lets Envoy finish its open requests while it refuses new connections, then stops it. */
  async end(): Promise<void> {
    this.#stopWatching();
    const envoy = this.#envoy;
    if (!envoy || !isSame(envoy)) return;
    // From now on, Envoy asks its clients to close their connection after the next response.
    await this.admin.call("/healthcheck/fail", "POST");
    await this.#pause(FAREWELL_MS);
    await this.admin.call("/drain_listeners", "POST");
    await this.#finishWithin(FINISH_MS);
    this.#signal("SIGTERM");
    if (!(await this.#goneWithin(END_MS))) this.#signal("SIGKILL");
    await this.#goneWithin(END_MS);
  }

  /** Kills Envoy at once, which aborts its open requests. */
  kill(): void {
    this.#stopWatching();
    if (this.#envoy && isSame(this.#envoy)) this.#signal("SIGKILL");
  }

  #stopWatching(): void {
    this.#isEnding = true;
    this.#timer?.cancel();
  }

  #spawn(): void {
    const { binary, folder, extraArguments, logger } = this.#options;
    const log = openLog(folder.envoyLog);
    const args = ["-c", folder.bootstrapFile, "--concurrency", "1", "--disable-hot-restart", "-l", "warning"];
    const drain = ["--drain-time-s", String(DRAIN_SECONDS)];
    const child = spawn(binary, [...args, ...drain, ...extraArguments], {
      detached: true,
      stdio: ["ignore", log, log],
    });
    if (log !== "ignore") closeSync(log);
    child.on("error", (error) => logger.log("error", `Envoy cannot be started: ${error.message}`));
    child.unref();
    this.#startedMs = this.#options.nowMs();
    this.#envoy = child.pid === undefined ? undefined : identify(child.pid);
    this.#options.changed(this.#envoy);
  }

  #watch(): void {
    this.#timer = this.#options.timers.after(WATCH_MS, () => {
      if (this.#isEnding) return;
      if (this.#envoy && isSame(this.#envoy)) return this.#watch();
      this.#restart();
    });
  }

  #restart(): void {
    const { logger, nowMs, timers, folder } = this.#options;
    if (nowMs() - this.#startedMs > STEADY_MS) this.#restarts = 0;
    const delayMs = this.#restarts === 0 ? 0 : Math.min(RESTART_FIRST_MS * 2 ** this.#restarts, RESTART_MAX_MS);
    this.#restarts++;
    logger.log("warn", "Envoy has ended and is started again", { lastWords: lastLine(folder.envoyLog) });
    this.#timer = timers.after(delayMs, () => {
      if (this.#isEnding) return;
      this.#spawn();
      this.#watch();
    });
  }

  async #finishWithin(limitMs: number): Promise<void> {
    const deadline = this.#options.nowMs() + limitMs;
    for (let isSaid = false; this.#options.nowMs() < deadline; isSaid = true) {
      const gauges = await this.admin.counters("^(http|listener)\\..*downstream_(cx|rq)_active$");
      const open = gauges.ok ? openIn(gauges.value) : 0;
      if (open === 0) return;
      if (!isSaid)
        this.#options.logger.log("info", `waiting for open requests, for ${limitMs / 1000} s at most`, {
          open,
          hint: "a second signal, such as Ctrl-C, ends them at once",
        });
      await this.#pause(POLL_MS);
    }
  }

  async #goneWithin(limitMs: number): Promise<boolean> {
    const deadline = this.#options.nowMs() + limitMs;
    while (this.#envoy && isSame(this.#envoy)) {
      if (this.#options.nowMs() >= deadline) return false;
      await this.#pause(POLL_MS);
    }
    return true;
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.#options.timers.after(delayMs, resolve));
  }

  #signal(name: NodeJS.Signals): void {
    try {
      if (this.#envoy) process.kill(this.#envoy.pid, name);
    } catch {
      // The process has already exited.
    }
  }
}

/** Opens Envoy's log. If the disk is full, Envoy runs without one. */
function openLog(path: string): number | "ignore" {
  try {
    return openSync(path, LOG_FLAGS, 0o600);
  } catch {
    return "ignore";
  }
}

function lastLine(path: string): string {
  try {
    return readFileSync(path, "utf8").trim().split("\n").at(-1) ?? "";
  } catch {
    return "";
  }
}
