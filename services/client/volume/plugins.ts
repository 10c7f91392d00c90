import { mkdir, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { err, type Logger, messageWithHint, ok, type Result, type Timers } from "#core/base";
import { type HostVolume, volumePluginAttribute } from "#core/model";
import type { VolumesConfig } from "./config.ts";
import { mkdirPlugin } from "./mkdir.ts";
import { callPlugin, type PluginCall } from "./plugin-program.ts";
import type { Provided, VolumePlugin } from "./plugin.ts";

export const BUILT_IN = "mkdir";
const PLUGINS_MAX = 64;
const FINGERPRINT_TIMEOUT_MS = 5_000;
const OPERATION_TIMEOUT_MS = 60_000;
const VERSION = /^v?\d[\w.+-]{0,63}$/;
const EXECUTABLE = 0o111;

export interface PluginsOptions {
  readonly config: VolumesConfig;
  readonly hostEnv: PluginCall["env"];
  readonly timers: Timers;
  readonly logger: Logger;
}

interface Examined {
  readonly changeTimeMs: number;
  /** Undefined if the program did not report its version. */
  readonly plugin: VolumePlugin | undefined;
}

/**
 * The volume plugins of a node. External ones are programs that follow
 * https://developer.hashicorp.com/nomad/plugins/author/host-volume. The name that a user gives is only looked up among the
 * programs that were found, and never becomes a part of a path.
 */
export class VolumePlugins {
  readonly #options: PluginsOptions;
  readonly #builtIn = mkdirPlugin();
  #external: ReadonlyMap<string, Examined | undefined> = new Map();

  constructor(options: PluginsOptions) {
    this.#options = options;
  }

  get attributes(): Record<string, string> {
    const entries = [BUILT_IN, ...this.#external.keys()].flatMap((name) => {
      const plugin = this.find(name);
      return plugin.ok ? [[volumePluginAttribute(name), plugin.value.version] as const] : [];
    });
    return Object.fromEntries(entries);
  }

  find(name: string): Result<VolumePlugin> {
    const plugin = name === BUILT_IN ? this.#builtIn : this.#external.get(name)?.plugin;
    if (plugin) return ok(plugin);
    // The program is asked again at the next scan, so the servers must not give up.
    if (this.#external.get(name))
      return err("unavailable", `plugin ${name} has not reported its version`, {
        hint: "the log of the node says why",
      });
    return err("invalid", `the node has no plugin ${JSON.stringify(name)}`, {
      hint: `put the program into ${this.#options.config.pluginDirectory}, and make it executable`,
    });
  }

  /** Finds the programs that were added, changed or removed. */
  async scan(): Promise<void> {
    const names = await readdir(this.#options.config.pluginDirectory).catch(() => []);
    const examined = names.slice(0, PLUGINS_MAX).map(async (name) => [name, await this.#examine(name)] as const);
    this.#external = new Map(await Promise.all(examined));
  }

  async #examine(name: string): Promise<Examined | undefined> {
    const { config, hostEnv: env, timers, logger } = this.#options;
    const program = join(config.pluginDirectory, name);
    const file = await stat(program).catch(() => undefined);
    if (!file?.isFile() || (file.mode & EXECUTABLE) === 0) return undefined;
    const [known, changeTimeMs] = [this.#external.get(name), file.ctimeMs];
    if (known?.changeTimeMs === changeTimeMs && known.plugin) return known;
    const answer = await callPlugin(
      { program, operation: "fingerprint", env, timeoutMs: FINGERPRINT_TIMEOUT_MS },
      timers,
    );
    const version = answer.ok ? answer.value["version"] : undefined;
    if (typeof version === "string" && VERSION.test(version))
      return { changeTimeMs, plugin: this.#pluginOf(program, version) };
    const reason = answer.ok
      ? 'its fingerprint must print a version, as in {"version": "1.0.0"}'
      : messageWithHint(answer.failure);
    if (known?.changeTimeMs !== changeTimeMs) logger.log("warn", `the volume plugin ${program} is not used: ${reason}`);
    return { changeTimeMs, plugin: undefined };
  }

  #pluginOf(program: string, version: string): VolumePlugin {
    const { config, hostEnv, timers } = this.#options;
    const call = (operation: PluginCall["operation"], volume: HostVolume, extra: PluginCall["env"]) => {
      const env = { ...hostEnv, ...environmentOf(config, volume), ...extra };
      return callPlugin({ program, operation, env, timeoutMs: OPERATION_TIMEOUT_MS }, timers);
    };
    return {
      version,
      async create(volume) {
        await mkdir(config.volumesDirectory, { recursive: true, mode: 0o700 });
        const answer = await call("create", volume, {
          DHV_CAPACITY_MIN_BYTES: String(volume.requestedCapacityMinBytes),
          DHV_CAPACITY_MAX_BYTES: String(volume.requestedCapacityMaxBytes),
        });
        return answer.ok ? providedBy(volume.pluginId, answer.value) : answer;
      },
      delete: (volume) => call("delete", volume, { DHV_CREATED_PATH: volume.hostPath }),
    };
  }
}

function environmentOf(config: VolumesConfig, volume: HostVolume): PluginCall["env"] {
  return {
    DHV_VOLUMES_DIR: config.volumesDirectory,
    DHV_PLUGIN_DIR: config.pluginDirectory,
    DHV_NAMESPACE: volume.namespace,
    DHV_VOLUME_NAME: volume.name,
    DHV_VOLUME_ID: volume.id,
    DHV_NODE_ID: volume.nodeId,
    DHV_NODE_POOL: volume.nodePool,
    DHV_PARAMETERS: JSON.stringify(volume.parameters ?? {}),
  };
}

function providedBy(name: string, { path, bytes = 0 }: Readonly<Record<string, unknown>>): Result<Provided> {
  if (typeof path === "string" && typeof bytes === "number" && Number.isSafeInteger(bytes) && bytes >= 0)
    return ok({ hostPath: path, capacityBytes: bytes });
  return err("invalid", `plugin ${name} did not print the path and the size of the volume`, {
    hint: 'its standard output must contain only an object such as {"path": "/srv/data", "bytes": 0}',
  });
}
