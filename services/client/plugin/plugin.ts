import { basename } from "node:path";
import { type MessageInitShape, toJson } from "@bufbuild/protobuf";
import { err, failureOf, messageWithHint, ok, type Result } from "#core/base";
import { configDecoder, messagePack } from "#core/plugins";
import { type ProcessIdentity, trustedProgram } from "#client/process";
import { sleep } from "#client/waiting";
import { BasePlugin, type NomadConfigSchema, PluginType } from "#plugin-protocol/base";
import { Driver } from "#plugin-protocol/driver";
import { type Spec, SpecSchema } from "#plugin-protocol/hclspec";
import type { Channel } from "./channel.ts";
import { PluginProcess } from "./process.ts";
import { Records } from "./records.ts";
import type { PluginContext, PluginLaunch } from "./settings.ts";

const RESTART_FIRST_MS = 250;
const RESTART_LONGEST_MS = 30_000;
/** The delay between restarts begins anew after a plugin has run for this long. */
const STEADY_MS = 60_000;
const FIRST_REPORT_MS = 10_000;
const API_VERSION = /^v?0\.1\.0$/;
/** The name of a driver becomes the name of a folder. */
const NAME = /^\w[\w.-]{0,63}$/;
const kinds = new Map<PluginType, PluginIdentity["kind"]>([
  [PluginType.DRIVER, "driver"],
  [PluginType.DEVICE, "device"],
]);

export interface PluginIdentity {
  readonly name: string;
  readonly kind: "driver" | "device";
  readonly version: string;
  readonly apiVersion: string;
}

/** With this record, the next agent can end a plugin's process, and knows its driver even if it no longer starts. */
export interface ProgramRecord {
  readonly launch: PluginLaunch;
  readonly identity: PluginIdentity | undefined;
  readonly process: ProcessIdentity | undefined;
  readonly target: string;
}

export function programRecords(stateDirectory: string): Records<ProgramRecord> {
  return new Records(stateDirectory, "programs");
}

/** The work that depends on the kind of a plugin. */
export interface PluginRole {
  /** Called for each new process, after it has been configured and before anybody else may use it. */
  prepare(channel: Channel): Promise<Result<void>>;
  /** Called whenever the plugin has ended or has failed to start. */
  lost?(): void;
  /** Called before the plugin is ended because the agent stops. */
  leave?(channel: Channel): Promise<void>;
}

/** Keeps one plugin running: it starts and configures the program, and starts it again whenever it ends. */
export class Plugin {
  /** A change takes effect at the next `start`. */
  launch: PluginLaunch;
  readonly context: PluginContext;
  #identity: PluginIdentity | undefined;
  #process: PluginProcess | undefined;
  #channel: Channel | undefined;
  #reason = "it has not been started yet";
  #supervising: Promise<void> | undefined;
  readonly #waiting = new Set<AbortController>();

  constructor(launch: PluginLaunch, known: PluginIdentity | undefined, context: PluginContext) {
    this.launch = launch;
    this.#identity = known;
    this.context = { ...context, logger: context.logger.child(basename(launch.program)) };
    context.closed.addEventListener("abort", () => this.#wake());
  }

  get identity(): PluginIdentity | undefined {
    return this.#identity;
  }

  /** The connection, or undefined while the plugin does not work. */
  get channel(): Channel | undefined {
    return this.#channel?.closed.aborted ? undefined : this.#channel;
  }

  /** Says why there is no connection. */
  get trouble(): string {
    return `the plugin ${basename(this.launch.program)} is not running: ${this.#reason}`;
  }

  /** Waits for the connection. Returns undefined after the timeout, or when the agent stops or `signal` aborts. */
  async connected(timeoutMs: number, signal?: AbortSignal): Promise<Channel | undefined> {
    const { timers, closed } = this.context;
    if (this.channel === undefined && !closed.aborted && !signal?.aborted) {
      const waiter = new AbortController();
      signal?.addEventListener("abort", () => waiter.abort(), { signal: waiter.signal });
      this.#waiting.add(waiter);
      await sleep(timers, timeoutMs, waiter.signal);
      this.#waiting.delete(waiter);
      waiter.abort();
    }
    return closed.aborted ? undefined : this.channel;
  }

  /** Starts the program and asks for its name. The first answer replaces what an earlier agent has stored. */
  async start(): Promise<Result<PluginProcess>> {
    const started = await this.#spawn().catch((thrown: unknown) => err("io", failureOf(thrown).message));
    if (!started.ok) return started;
    this.#process = started.value;
    this.#save(started.value);
    const identified = await this.#identify(started.value.channel);
    if (identified.ok) this.#save(started.value);
    else await started.value.end();
    return identified.ok ? started : identified;
  }

  /**
   * Keeps the plugin running until the agent stops, beginning with the result of `start`. Returns the result of that
   * first attempt, which is `invalid` if the configuration does not fit the plugin's schema.
   */
  async serve(started: Result<PluginProcess>, role: PluginRole): Promise<Result<unknown>> {
    const first = this.#prepare(started, role);
    this.#supervising = this.#supervise(first, role);
    return first;
  }

  /** Resolves when the process is gone. After `serve`, that happens only when the agent stops. */
  end(): Promise<void> {
    return this.#supervising ?? this.#process?.end() ?? Promise.resolve();
  }

  kill(): void {
    this.#process?.kill();
  }

  async #spawn(): Promise<Result<PluginProcess>> {
    const program = trustedProgram(this.launch.program);
    return program.ok ? PluginProcess.start({ ...this.launch, program: program.value }, this.context) : program;
  }

  #save({ identity: process, target }: PluginProcess): void {
    const record = { launch: this.launch, identity: this.#identity, process, target };
    const saved = programRecords(this.context.stateDirectory).write(basename(this.launch.program), record);
    if (!saved.ok) this.context.logger.log("warn", saved.failure.message);
  }

  async #identify(channel: Channel): Promise<Result<void>> {
    const info = await channel.call(BasePlugin.method.pluginInfo, {}, { signal: this.context.closed });
    if (!info.ok) return info;
    const { name, type, pluginVersion: version, pluginApiVersions } = info.value;
    const [kind, apiVersion] = [kinds.get(type), pluginApiVersions.find((each) => API_VERSION.test(each))];
    if (kind === undefined || apiVersion === undefined)
      return err("io", "it is neither a driver nor a device plugin for version 0.1.0 of the protocol");
    if (!NAME.test(name)) return err("io", `its name ${JSON.stringify(name.slice(0, 100))} is not a single word`);
    if (this.#supervising && (name !== this.#identity?.name || kind !== this.#identity.kind))
      return err("io", `it has become the ${kind} plugin "${name}"`, { hint: "restart the agent" });
    this.#identity = { name, kind, version, apiVersion };
    return ok(undefined);
  }

  async #prepare(started: Result<PluginProcess>, role: PluginRole): Promise<Result<PluginProcess>> {
    if (!started.ok) return started;
    const { channel } = started.value;
    const configured = await this.#configure(channel);
    const prepared = configured.ok ? await role.prepare(channel) : configured;
    if (!prepared.ok) return prepared;
    // The callers of `connected` must keep waiting if the process has already ended, or they would give up their tasks.
    if (channel.closed.aborted) return err("unavailable", await started.value.ended);
    const { kind, name, version } = this.#identity as PluginIdentity;
    this.context.logger.log("info", `the ${kind} plugin ${name} has started`, { version });
    this.#channel = channel;
    this.#wake();
    return started;
  }

  async #configure(channel: Channel): Promise<Result<unknown>> {
    const { name, kind, apiVersion: pluginApiVersion } = this.#identity as PluginIdentity;
    const limits = { signal: this.context.closed };
    const schema = await channel.call(BasePlugin.method.configSchema, {}, limits);
    const decoder = schema.ok ? configDecoder(name, schemaText(schema.value.spec)) : schema;
    const config = decoder.ok ? decoder.value(this.launch.config) : decoder;
    if (!config.ok) return config;
    const request = {
      msgpackConfig: messagePack(config.value),
      nomadConfig: agentFacts(this.launch),
      pluginApiVersion,
    };
    const set = await channel.call(BasePlugin.method.setConfig, request, limits);
    if (!set.ok) return err("io", `it refused its configuration: ${set.failure.message}`);
    if (kind !== "driver") return set;
    const initialised = await channel.call(Driver.method.init, {}, limits);
    return initialised.ok || initialised.failure.code === "not_built" ? set : initialised;
  }

  async #supervise(first: Promise<Result<PluginProcess>>, role: PluginRole): Promise<void> {
    const { timers, logger, closed } = this.context;
    let delayMs = RESTART_FIRST_MS;
    let attempt = await first;
    // The caller of `serve` gives up, because another attempt would get the same configuration.
    if (!attempt.ok && attempt.failure.code === "invalid") return this.#process?.end();
    for (; ; attempt = await this.#prepare(await this.start(), role)) {
      if (attempt.ok) {
        const steady = timers.after(STEADY_MS, () => (delayMs = RESTART_FIRST_MS));
        await this.#use(attempt.value, role);
        steady.cancel();
      } else this.#reason = messageWithHint(attempt.failure);
      await this.#process?.end();
      if (closed.aborted) return;
      role.lost?.();
      logger.log("error", `${this.trouble}; it is started again in ${delayMs / 1000} s`);
      await sleep(timers, delayMs, closed);
      if (closed.aborted) return;
      delayMs = Math.min(2 * delayMs, RESTART_LONGEST_MS);
    }
  }

  /** Waits until the process ends or the agent stops. */
  async #use({ channel, ended }: PluginProcess, role: PluginRole): Promise<void> {
    const { closed } = this.context;
    await new Promise<void>((resolve) => {
      if (closed.aborted) resolve();
      closed.addEventListener("abort", () => resolve(), { signal: channel.closed });
      void ended.then((reason) => (this.#reason = reason)).then(() => resolve());
    });
    if (closed.aborted) await role.leave?.(channel);
  }

  #wake(): void {
    for (const waiter of this.#waiting) waiter.abort();
  }
}

/** Waits for the first message of a fingerprint, so that the node registers with it. Later ones arrive in the background. */
export async function firstReport(plugin: Plugin, follow: (reported: () => void) => Promise<void>): Promise<void> {
  const { timers, closed } = plugin.context;
  const waiter = new AbortController();
  const stop = (): void => waiter.abort();
  closed.addEventListener("abort", stop, { signal: waiter.signal });
  void follow(stop).then(stop);
  await sleep(timers, FIRST_REPORT_MS, waiter.signal);
  stop();
}

/** Returns a schema as JSON. The keys are sorted, so that all nodes with the same plugin report the same text. */
export function schemaText(spec: Spec | undefined): string {
  return JSON.stringify(spec ? toJson(SpecSchema, spec) : {}, (_, value: unknown) =>
    typeof value === "object" && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1)))
      : value,
  );
}

/** Plugins need the speed of the processor to convert their measurements to MHz. */
function agentFacts({ ports, processor }: PluginLaunch): MessageInitShape<typeof NomadConfigSchema> {
  const guessSpeed = BigInt(Math.round(processor.mhz));
  const topology = {
    nodeIds: [0],
    distances: { dimension: 1, values: [10] },
    cores: Array.from({ length: processor.cores }, (_, coreId) => ({ coreId, guessSpeed })),
    overrideTotalCompute: BigInt(Math.round(processor.totalMhz)),
  };
  return { driver: { clientMinPort: ports.min, clientMaxPort: ports.max, topology } };
}
