import { type ChildProcess, spawn } from "node:child_process";
import { lstatSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { identify, type ProcessIdentity } from "#client/process";
import { sleep } from "#client/waiting";
import { GRPCController, GRPCStdio } from "#plugin-protocol/control";
import { Channel } from "./channel.ts";
import { lineReader, pluginLog } from "./output.ts";
import type { PluginContext, PluginLaunch } from "./settings.ts";

/** A plugin that lacks this variable assumes that a person has started it, and exits. */
const COOKIE = { NOMAD_PLUGIN_MAGIC_COOKIE: "e4327c2e01eabfd75a8a67adb114fb34a757d57eee7728d857a8cec6e91a7255" };
const HANDSHAKE = /^1\|2\|(unix|tcp)\|([^|]+)\|grpc(?:\|\||\|?$)/;
const HANDSHAKE_MS = 20_000;
const SHUTDOWN_MS = 1_000;
const HEALTH_EVERY_MS = 5_000;
/** A plugin is killed after it has failed this many health checks in a row. */
const HEALTH_FAILURES_MAX = 3;
/** The path of a socket has about 100 bytes at most, and the plugin adds a name to that of this folder. */
const SOCKET_FOLDER_LENGTH_MAX = 80;
const FOREIGN = { hint: "move programs that are not plugins out of plugin_dir" };

/** A running plugin that has completed its handshake. */
export class PluginProcess {
  readonly channel: Channel;
  /** The address in gRPC's notation. */
  readonly target: string;
  readonly identity: ProcessIdentity | undefined;
  /** Resolves with the reason when the process has ended. */
  readonly ended: Promise<string>;
  readonly #child: ChildProcess;
  readonly #context: PluginContext;
  #wasSilent = false;

  private constructor(child: ChildProcess, ended: Promise<string>, target: string, context: PluginContext) {
    this.#child = child;
    this.#context = context;
    this.target = target;
    this.identity = identify(child.pid as number);
    this.channel = new Channel(target, context.timers);
    this.ended = ended.then((reason) => {
      this.channel.close();
      removeSocket(target);
      return this.#wasSilent ? "it was killed, because it did not answer its health checks" : reason;
    });
    // After the handshake, the plugin's own output is redirected to this stream, and blocks if nobody reads it.
    const print = lineReader(pluginLog(context.logger, context.timers));
    void this.channel.follow(GRPCStdio.method.streamStdio, {}, (chunk) => chunk.ok && print(chunk.value.data));
    void this.#watchHealth();
  }

  static async start(launch: PluginLaunch, context: PluginContext): Promise<Result<PluginProcess>> {
    // The plugin gets its own session, so that Ctrl-C in the agent's terminal does not reach its tasks.
    const child = spawn(launch.program, launch.args, {
      env: environmentOf(launch, context),
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    const ended = new Promise<string>((resolve) => {
      child.on("error", ({ message }) => resolve(`it could not be started (${message})`));
      child.on("exit", (code, signal) => resolve(signal ? `it was ended by ${signal}` : `it exited with code ${code}`));
    });
    const target = await handshake(child, ended, context);
    if (target.ok) return ok(new PluginProcess(child, ended, target.value, context));
    child.kill("SIGKILL");
    return target;
  }

  /** Asks the plugin to exit, and kills it if it does not. The processes of its tasks are left alone. */
  async end(): Promise<void> {
    void this.channel.call(GRPCController.method.shutdown, {}, { timeoutMs: SHUTDOWN_MS });
    await sleep(this.#context.timers, SHUTDOWN_MS, this.channel.closed);
    this.kill();
    await sleep(this.#context.timers, SHUTDOWN_MS, this.channel.closed);
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  async #watchHealth(): Promise<void> {
    const { closed } = this.channel;
    for (let failures = 0; failures < HEALTH_FAILURES_MAX; ) {
      await sleep(this.#context.timers, HEALTH_EVERY_MS, closed);
      if (closed.aborted) return;
      failures = (await this.channel.isHealthy()) ? 0 : failures + 1;
    }
    this.#wasSilent = true;
    this.kill();
  }
}

function environmentOf({ ports }: PluginLaunch, { hostEnv, stateDirectory }: PluginContext): NodeJS.ProcessEnv {
  // This folder is never emptied, because the helper programs that keep tasks running have their sockets there too.
  const sockets = join(stateDirectory, "sockets");
  mkdirSync(sockets, { recursive: true, mode: 0o700 });
  return {
    ...hostEnv,
    ...COOKIE,
    PLUGIN_PROTOCOL_VERSIONS: "2",
    PLUGIN_MIN_PORT: String(ports.min),
    PLUGIN_MAX_PORT: String(ports.max),
    ...(Buffer.byteLength(sockets) <= SOCKET_FOLDER_LENGTH_MAX && { PLUGIN_UNIX_SOCKET_DIR: sockets }),
  };
}

/** Waits for the first line of a plugin, and returns the address in it. All other output goes to the log. */
async function handshake(child: ChildProcess, ended: Promise<string>, context: PluginContext): Promise<Result<string>> {
  const { timers, logger, closed } = context;
  const log = pluginLog(logger, timers);
  child.stderr?.on("data", lineReader(log));
  // Tasks may have inherited the pipes, which would keep the agent from exiting.
  for (const pipe of [child.stdout, child.stderr]) (pipe as { unref?(): void } | null)?.unref?.();
  let receive = log;
  const first = new Promise<string>((resolve) => (receive = resolve));
  child.stdout?.on(
    "data",
    lineReader((line) => {
      receive(line);
      receive = log;
    }),
  );
  const over = new AbortController();
  closed.addEventListener("abort", () => over.abort(), { signal: over.signal });
  const target = await Promise.race([
    first.then(targetIn),
    ended.then((reason) => err("io", reason, { hint: "its output is in the log of the agent" })),
    sleep(timers, HANDSHAKE_MS, over.signal).then(() =>
      err("timeout", `it did not announce its address within ${HANDSHAKE_MS / 1000} s`, FOREIGN),
    ),
  ]);
  over.abort();
  return target;
}

function targetIn(line: string): Result<string> {
  const [, network, address = ""] = HANDSHAKE.exec(line) ?? [];
  if (network !== undefined) return ok(network === "unix" ? `unix:${address}` : address);
  const printed = JSON.stringify(line.slice(0, 100));
  return err("io", `it printed ${printed}, but a plugin prints "1|2|unix|PATH|grpc|"`, FOREIGN);
}

/** Removes the socket that a killed plugin has left behind. */
export function removeSocket(target: string): void {
  const path = target.replace(/^unix:/, "");
  try {
    if (lstatSync(path).isSocket()) rmSync(path);
  } catch {
    // A plugin that exits normally removes its socket itself.
  }
}
