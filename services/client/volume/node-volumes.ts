import { existsSync, realpathSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { err, failureOf, isUuid, ok, type Result, shortId, type TimerHandle } from "#core/base";
import { type ClientHostVolumeConfig, type HostVolume, type Node, VOLUME_PLUGIN_PREFIX } from "#core/model";
import { isWithin } from "#client/confined";
import { NodeCsi, type NodeCsiOptions } from "#client/csi";
import { Queues } from "#client/waiting";
import { checkHostPath } from "./config.ts";
import { VolumeHolders } from "./holders.ts";
import { BUILT_IN, type PluginsOptions, VolumePlugins } from "./plugins.ts";
import { VolumeRecords } from "./records.ts";

/** The time between two searches for new plugins, and between two attempts to restore a volume. */
const REVIEW_INTERVAL_MS = 30_000;
/** A file with this suffix beside a folder says that the volume was used elsewhere after it had been copied there. */
const OUTDATED = ".outdated";

type NodeVolumesOptions = PluginsOptions & NodeCsiOptions;

/** The host volumes of this node. `csi` has its CSI volumes and plugins. */
export class NodeVolumes {
  readonly holders: VolumeHolders;
  readonly csi: NodeCsi;
  readonly #options: NodeVolumesOptions;
  readonly #plugins: VolumePlugins;
  readonly #records: VolumeRecords;
  /** The ids of the dynamic volumes that were created or restored since the agent started. */
  readonly #usable = new Set<string>();
  /**
   * Runs the operations on each volume name one at a time, because a restarted server repeats requests that may still
   * be running.
   */
  readonly #operations = new Queues();
  /** The listener passed to `start`. It is undefined before `start` and after `close`. */
  #onChange: (() => void) | undefined;
  #timer: TimerHandle | undefined;

  /** Starts with no dynamic volumes and no external plugins. Use `open` to load them from the disk. */
  constructor(options: NodeVolumesOptions) {
    this.#options = options;
    this.holders = new VolumeHolders(options.stateDirectory);
    this.csi = new NodeCsi(options);
    this.#plugins = new VolumePlugins(options);
    this.#records = new VolumeRecords(options.stateDirectory);
  }

  static async open(options: NodeVolumesOptions): Promise<Result<NodeVolumes>> {
    const volumes = new NodeVolumes(options);
    for (const part of [volumes.#records, volumes.holders, volumes.csi.mounts]) {
      const loaded = part.load(options.logger);
      if (!loaded.ok) return loaded;
    }
    for (const { name, path } of options.config.configured) {
      const checked = checkHostPath(name, path);
      if (!checked.ok) return checked;
      if (volumes.#records.named(name))
        return err("invalid", `host_volume ${JSON.stringify(name)} has the name of a dynamic volume of this node`, {
          hint: "rename the block in the agent's configuration",
        });
    }
    for (const volume of volumes.#records.all) if (isPlainPath(volume)) await volumes.#findFolder(volume);
    await volumes.#plugins.scan();
    return ok(volumes);
  }

  /**
   * Restores the volumes of external plugins in the background. `onChange` is called when the result of `describe`
   * changes.
   */
  start(onChange: () => void): void {
    this.#onChange = onChange;
    this.csi.onChange = () => this.#onChange?.();
    void this.#review();
  }

  close(): void {
    this.#onChange = undefined;
    this.#timer?.cancel();
  }

  /** Adds the usable volumes and the plugins to the record with which the node registers. */
  describe(node: Node): Node {
    const { configured, isCollectedWithNode } = this.#options.config;
    const dynamic = this.#records.all.filter(({ id }) => this.#usable.has(id)).map(offerOf);
    const others = Object.entries(node.attributes ?? {}).filter(([name]) => !name.startsWith(VOLUME_PLUGIN_PREFIX));
    return {
      ...this.csi.describe(node),
      attributes: { ...Object.fromEntries(others), ...this.#plugins.attributes },
      hostVolumes: Object.fromEntries([...configured, ...dynamic].map((volume) => [volume.name, volume])),
      gcVolumesOnNodeGc: isCollectedWithNode,
    };
  }

  /** Finds a volume for a task. After a reboot, this waits until the plugin has restored the volume. */
  async find(namespace: string, name: string): Promise<Result<ClientHostVolumeConfig>> {
    const configured = this.#configured(name);
    if (!configured) return this.#restore(namespace, name);
    const checked = checkHostPath(name, configured.path);
    return checked.ok ? ok(configured) : checked;
  }

  /** Carries out the `operation` that a server asks for. The code `invalid` tells the server that a failure is final. */
  async apply(volume: HostVolume): Promise<Result<HostVolume>> {
    const { id, name, nodeId, operation } = volume;
    const done = await this.#inTurn(name, async () => {
      if (!isUuid(id)) return err("invalid", `its id ${JSON.stringify(id)} is not a UUID`);
      // The built-in plugin never gets its path from a request, because it would delete whatever is there.
      const known = this.#records.named(name);
      const hostPath = known?.id === id ? known.hostPath : join(this.#options.config.volumesDirectory, id);
      const own = volume.pluginId === BUILT_IN ? { ...volume, hostPath } : volume;
      if (operation === "delete") return this.#delete(own);
      const isNew = volume.hostPath === "";
      // The plugin would put an empty folder in the place of a missing one.
      const found = isNew || own.pluginId !== BUILT_IN ? ok(own) : this.#locate(own);
      return found.ok ? this.#create(found.value, isNew) : found;
    });
    this.#onChange?.();
    if (done.ok) return done;
    const { code, message, hint } = done.failure;
    return err(
      code === "unavailable" ? code : "invalid",
      `node ${shortId(nodeId)} could not ${operation} volume ${JSON.stringify(name)}: ${message}`,
      {
        hint,
      },
    );
  }

  async #findFolder(volume: HostVolume): Promise<void> {
    const { id, name, namespace, hostPath } = volume;
    const { config, logger } = this.#options;
    // A failure is logged by the first review, which tries again.
    if (!(await this.#restore(namespace, name)).ok) return;
    const copy = otherFolderOf(volume, config.volumesDirectory);
    if (copy === undefined || this.#records.named(name)?.hostPath !== hostPath) return;
    // Without this mark, the copy would be taken for the volume whenever the disk with the real folder is not mounted.
    await writeFile(copy + OUTDATED, `Volume ${id} was last seen in ${hostPath}.\n`, { flush: true }).catch(
      (error: Error) =>
        logger.log("error", `cannot mark ${copy} as outdated: ${error.message}`, { hint: "remove that copy" }),
    );
    logger.log("warn", `host volume ${name} still uses ${hostPath}, and not the copy in ${copy}`, {
      hint: `to move it, stop its tasks and the agent, replace the copy with the old folder, and remove ${copy + OUTDATED}`,
    });
  }

  /** Finds the folder of a volume that exists already, also if it has moved together with the data directory. */
  #locate(volume: HostVolume): Result<HostVolume> {
    const { config, logger } = this.#options;
    const { id, name, pluginId, hostPath } = volume;
    if (existsSync(hostPath)) return ok(volume);
    const moved = otherFolderOf(volume, config.volumesDirectory);
    if (moved !== undefined && existsSync(moved + OUTDATED))
      return err("invalid", `the folder ${hostPath} of host volume ${JSON.stringify(name)} is missing on the node`, {
        hint: `mount its disk; ${moved} is an earlier copy, which is used only if you remove ${moved + OUTDATED}`,
      });
    if (moved !== undefined) {
      logger.log("warn", `host volume ${name} has moved from ${hostPath} to ${moved}`);
      return ok({ ...volume, hostPath: moved });
    }
    const place = pluginId === BUILT_IN ? join(config.volumesDirectory, id) : "that path";
    return err("invalid", `the folder ${hostPath} of host volume ${JSON.stringify(name)} is missing on the node`, {
      hint: `mount its disk, or move the data to ${place}; if the data is lost, delete the volume and create it again`,
    });
  }

  #configured(name: string): ClientHostVolumeConfig | undefined {
    return this.#options.config.configured.find((volume) => volume.name === name);
  }

  #inTurn<T>(name: string, work: () => Promise<Result<T>>): Promise<Result<T>> {
    return this.#operations.run(name, work).catch((thrown: unknown) => err("io", failureOf(thrown).message));
  }

  async #create(wanted: HostVolume, isNew: boolean): Promise<Result<HostVolume>> {
    const { id, name } = wanted;
    if (this.#configured(name)) return err("invalid", "the node's configuration has a volume of this name");
    const known = this.#records.named(name);
    const freed = known && known.id !== id ? await this.#abandon(known) : ok(undefined);
    const made = freed.ok ? await this.#provide(wanted) : freed;
    if (!made.ok) return made;
    const saved = await this.#records.put(made.value);
    if (saved.ok) this.#usable.add(id);
    // A volume that the servers know with a path may hold data, even if its record here was damaged.
    else if (isNew && !known) await this.#destroy(made.value);
    return saved.ok ? made : saved;
  }

  /** Frees the name of a volume that the servers were forced to forget while this node was away. */
  async #abandon(volume: HostVolume): Promise<Result<void>> {
    const forgotten = await this.#forget(volume);
    if (forgotten.ok)
      this.#options.logger.log(
        "warn",
        `the servers no longer know volume ${volume.id}; its data stays in ${volume.hostPath}`,
      );
    return forgotten;
  }

  async #forget(volume: HostVolume): Promise<Result<void>> {
    const holder = this.holders.holderOf(volume.name);
    if (holder === undefined) return ok(await this.#records.remove(volume));
    return err("invalid", `allocation ${shortId(holder)} still uses it`, {
      hint: "try again when its tasks have ended",
    });
  }

  /**
   * Deletes a volume. Its record is removed before its storage, so that an agent that restarts in between does not
   * restore a half-deleted volume.
   */
  async #delete(volume: HostVolume): Promise<Result<HostVolume>> {
    const named = this.#records.named(volume.name);
    const known = named?.id === volume.id ? named : undefined;
    const forgotten = known ? await this.#forget(known) : ok(undefined);
    if (!forgotten.ok) return forgotten;
    const destroyed = await this.#destroy(known ?? volume);
    if (destroyed.ok) this.#usable.delete(volume.id);
    else if (known) await this.#records.put(known);
    return destroyed.ok ? ok(volume) : destroyed;
  }

  async #provide(volume: HostVolume): Promise<Result<HostVolume>> {
    if (volume.pluginId === "") return existing(volume);
    const plugin = this.#plugins.find(volume.pluginId);
    const provided = plugin.ok ? await plugin.value.create(volume) : plugin;
    return provided.ok ? existing({ ...volume, ...provided.value }) : provided;
  }

  /** Deletes the storage of a volume. A volume without a plugin was only registered, so its data stays. */
  async #destroy(volume: HostVolume): Promise<Result<unknown>> {
    const { id, name, pluginId, hostPath } = volume;
    if (pluginId === "" || (pluginId === BUILT_IN && this.#containsOtherVolume(volume))) return ok(undefined);
    const plugin = this.#plugins.find(pluginId);
    if (!plugin.ok) return plugin;
    this.#options.logger.log("info", `deleting host volume ${name}`, { id, path: hostPath });
    return plugin.value.delete(volume);
  }

  /** The folder of a volume that was deleted by force may have been registered again since. */
  #containsOtherVolume({ id, hostPath }: HostVolume): boolean {
    const folder = realPathOf(hostPath);
    return this.#records.all.some((other) => other.id !== id && isWithin(folder, realPathOf(other.hostPath)));
  }

  #restore(namespace: string, name: string): Promise<Result<ClientHostVolumeConfig>> {
    return this.#inTurn(name, async () => {
      const volume = this.#records.named(name);
      if (volume?.namespace !== namespace)
        return err("not_found", `this node has no host volume ${JSON.stringify(name)} in namespace ${namespace}`, {
          hint: "`drover volume status` lists the volumes",
        });
      const wasUsable = this.#usable.has(volume.id);
      if (wasUsable && existsSync(volume.hostPath)) return ok(offerOf(volume));
      const restored = wasUsable || isPlainPath(volume) ? this.#locate(volume) : await this.#provide(volume);
      if (!restored.ok) return restored;
      const saved =
        restored.value.hostPath === volume.hostPath ? ok(undefined) : await this.#records.put(restored.value);
      if (!saved.ok) return saved;
      this.#usable.add(volume.id);
      this.#onChange?.();
      return ok(offerOf(restored.value));
    });
  }

  async #review(): Promise<void> {
    const { logger, timers } = this.#options;
    const before = JSON.stringify(this.#plugins.attributes);
    await this.#plugins.scan();
    if (JSON.stringify(this.#plugins.attributes) !== before) this.#onChange?.();
    for (const { namespace, name, id } of this.#records.all) {
      if (this.#usable.has(id) || !this.#onChange) continue;
      const restored = await this.#restore(namespace, name);
      if (!restored.ok)
        logger.log("warn", `host volume ${name} is unavailable: ${restored.failure.message}`, {
          hint: restored.failure.hint,
        });
    }
    if (this.#onChange) this.#timer = timers.after(REVIEW_INTERVAL_MS, () => void this.#review());
  }
}

/**
 * Whether a volume is just a folder. Such a volume is never restored, because an empty folder must not silently replace
 * a missing one.
 */
function isPlainPath({ pluginId }: HostVolume): boolean {
  return pluginId === "" || pluginId === BUILT_IN;
}

/** Returns the folder that a volume of the built-in plugin has in `volumesDirectory`, unless that is its recorded one. */
function otherFolderOf({ id, pluginId, hostPath }: HostVolume, volumesDirectory: string): string | undefined {
  const folder = join(volumesDirectory, id);
  if (pluginId !== BUILT_IN || !existsSync(folder)) return undefined;
  return realPathOf(hostPath) === realPathOf(folder) ? undefined : folder;
}

function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : resolve(path);
}

function existing(volume: HostVolume): Result<HostVolume> {
  const checked = checkHostPath(volume.name, volume.hostPath);
  return checked.ok ? ok(volume) : checked;
}

function offerOf({ id, name, hostPath }: HostVolume): ClientHostVolumeConfig {
  return { name, path: hostPath, readOnly: false, id };
}
