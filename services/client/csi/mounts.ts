import { mkdirSync } from "node:fs";
import { rmdir, unlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { err, type Logger, ok, type Result, shortId } from "#core/base";
import { areRivalClaims, type CsiClaim, type CSIVolume } from "#core/model";
import { pinInside } from "#client/confined";
import { bootId } from "#client/process";
import { readOrSetAside, writeChecked } from "#client/state";
import { Queues } from "#client/waiting";
import { folderName, mountsBelow, unmountBelow } from "./places.ts";
import type { Instance, PluginInstances } from "./plugins.ts";
import type { Granted, PluginPaths } from "./protocol.ts";

const VERSIONS = { current: 1, oldest: 1 };

/** A volume that may be mounted for an allocation. It is stored before the plugin is called, and contains no secret. */
interface Mount extends Pick<CsiClaim, "allocId" | "volumeId" | "accessMode" | "readOnly"> {
  readonly pluginId: string;
  readonly externalId: string;
  readonly boot: string;
  /** Whether the allocation no longer needs the mount. */
  readonly isEnded: boolean;
}

type MountKey = Pick<Mount, "allocId" | "volumeId">;

const keyOf = ({ allocId, volumeId }: MountKey): string => `${allocId} ${volumeId}`;
const stagingOf = ({ externalId }: Pick<Mount, "externalId">): string => join("staging", folderName(externalId));
const targetOf = ({ allocId, volumeId }: MountKey): string => join("per-alloc", folderName(allocId, volumeId));

/** Stages and publishes volumes on this node, and undoes that in the opposite order. */
export class CsiMounts {
  /** The specification allows only one call at a time for each volume. */
  readonly #turns = new Queues();
  readonly #mounts = new Map<string, Mount>();
  readonly #folder: string;
  readonly #plugins: PluginInstances;

  constructor(folder: string, plugins: PluginInstances) {
    this.#folder = folder;
    this.#plugins = plugins;
  }

  load(logger: Logger): Result<void> {
    const read = readOrSetAside(this.#file, VERSIONS, logger);
    if (!read.ok) return read;
    for (const mount of (read.value ?? []) as readonly Mount[]) this.#mounts.set(keyOf(mount), mount);
    return ok(undefined);
  }

  /** Returns the folder in which a plugin mounts volumes. It outlives the plugin's task, as the mounts do. */
  folderOf(pluginId: string): string {
    return join(this.#folder, "mounts", folderName(pluginId));
  }

  pathOf(key: MountKey): Result<string> {
    const mount = this.#mounts.get(keyOf(key));
    if (!mount || mount.isEnded)
      return err("not_found", `CSI volume ${key.volumeId} is not mounted`, {
        hint: "stop the allocation, so that it is replaced",
      });
    const pinned = pinInside(this.folderOf(mount.pluginId), targetOf(mount));
    if (!pinned.ok)
      return err(
        "io",
        `plugin ${mount.pluginId} has not mounted volume ${key.volumeId} where this node can see it: ${pinned.failure.message}`,
      );
    pinned.value[Symbol.dispose]();
    return ok(join(this.folderOf(mount.pluginId), targetOf(mount)));
  }

  /** Fails with `conflict` if the allocation has to wait and try again. */
  mount(granted: Granted): Promise<Result<unknown>> {
    const {
      volume: { pluginId, externalId },
      claim: { allocId, volumeId, accessMode, readOnly },
    } = granted;
    const mount = { allocId, volumeId, accessMode, readOnly, pluginId, externalId, boot: bootId(), isEnded: false };
    return this.inTurn(mount, async () => {
      const plugin = this.#plugins.healthy(pluginId, "node");
      if (!plugin) return unhealthy(pluginId, "conflict");
      for (const other of this.#sharing(mount)) if (other.isEnded) await this.#unmount(keyOf(other));
      // The servers free the claim of a lost allocation without this node, so its tasks may still be running here.
      const rival = this.#sharing(mount).find((other) => areRivalClaims(mount, other));
      if (rival) return err("conflict", `allocation ${shortId(rival.allocId)} has not unmounted it from this node yet`);
      const saved = this.#put(mount);
      return saved.ok ? this.#publish(plugin, mount, granted) : saved;
    });
  }

  grow(volume: CSIVolume, claim: CsiClaim): Promise<Result<unknown>> {
    return this.inTurn(volume, async () => {
      const [mount, plugin] = [this.#mounts.get(keyOf(claim)), this.#plugins.healthy(volume.pluginId, "node")];
      if (!mount) return err("conflict", "the volume is not mounted yet");
      if (!plugin) return unhealthy(volume.pluginId);
      return (await import("./protocol.ts")).grow(plugin, volume, claim, pathsOf(plugin, mount));
    });
  }

  /** Unmounts the volumes of an allocation whose tasks have ended. What fails is tried again by `unmountEnded`. */
  unmountAll(allocId: string): Promise<Result<void>> {
    const mounts = [...this.#mounts.values()].filter((mount) => mount.allocId === allocId);
    for (const mount of mounts) if (!mount.isEnded) this.#put({ ...mount, isEnded: true });
    return this.#unmountEach(mounts.reverse());
  }

  /**
   * Unmounts like `unmountAll`, and then asks the kernel whether the volume of the claim is gone. The records alone
   * cannot prove that, because the node continues without them if their file is damaged.
   */
  async release({ pluginId, externalId }: CSIVolume, claim: CsiClaim): Promise<Result<void>> {
    const { allocId, volumeId } = claim;
    const unmounted = await this.unmountAll(allocId);
    const mount = { pluginId, externalId, allocId, volumeId };
    return this.inTurn(mount, async () => {
      // A controller must not detach a volume before the node plugin has unstaged it.
      const isAlone = !claim.needsDetach && !this.#plugins.has(pluginId, "node") && this.#mounts.has(keyOf(mount));
      if (!unmounted.ok) return isAlone ? this.#unmountWithoutPlugin(mount) : unmounted;
      const places = this.#sharing(mount).length === 0 ? [targetOf(mount), stagingOf(mount)] : [targetOf(mount)];
      const left = places.flatMap((place) => mountsBelow(join(this.folderOf(pluginId), place)));
      return left.length === 0
        ? ok(undefined)
        : err("io", `the node has lost its record of volume ${volumeId}; unmount ${left.join(" and ")} by hand`);
    });
  }

  unmountEnded(pluginId: string): Promise<Result<void>> {
    return this.#unmountEach(
      [...this.#mounts.values()].filter((mount) => mount.isEnded && mount.pluginId === pluginId),
    );
  }

  inTurn<T>({ pluginId, externalId }: Pick<Mount, "pluginId" | "externalId">, work: () => Promise<T>): Promise<T> {
    return this.#turns.run(folderName(pluginId, externalId), work);
  }

  async #unmountEach(mounts: readonly Mount[]): Promise<Result<void>> {
    let result: Result<void> = ok(undefined);
    for (const mount of mounts) {
      const unmounted = await this.inTurn(mount, () => this.#unmount(keyOf(mount)));
      if (!unmounted.ok) result = unmounted;
    }
    return result;
  }

  async #publish(plugin: Instance, mount: Mount, granted: Granted): Promise<Result<unknown>> {
    const { stageAndPublish, grow } = await import("./protocol.ts");
    for (const path of [stagingOf(mount), dirname(targetOf(mount))]) {
      const made = pinInside(this.folderOf(mount.pluginId), path, { createsFolders: true });
      if (!made.ok) return made;
      made.value[Symbol.dispose]();
    }
    const paths = pathsOf(plugin, mount);
    const published = await stageAndPublish(plugin, granted, paths);
    const grows = granted.growsOnNodes && !mount.readOnly && plugin.info.nodeInfo?.supportsExpand === true;
    return published.ok && grows ? grow(plugin, granted.volume, granted.claim, paths) : published;
  }

  async #unmount(key: string): Promise<Result<void>> {
    const mount = this.#mounts.get(key);
    if (!mount?.isEnded) return ok(undefined);
    const plugin = this.#plugins.healthy(mount.pluginId, "node");
    // No mount survives a reboot, so there is no need to wait for the plugin after one.
    if (!plugin && mount.boot === bootId()) return unhealthy(mount.pluginId);
    const isLast = this.#sharing(mount).length === 0;
    const undone = plugin ? await undo(plugin, mount, isLast) : ok(undefined);
    if (!undone.ok) return undone;
    for (const place of isLast ? [targetOf(mount), stagingOf(mount)] : [targetOf(mount)]) {
      const path = join(this.folderOf(mount.pluginId), place);
      if (mountsBelow(path).length > 0)
        return err("io", `plugin ${mount.pluginId} has left a mount at ${path}`, { hint: "unmount it by hand" });
      // Nothing is removed recursively, because a plugin may keep the data of a volume in this place.
      await rmdir(path)
        .catch(() => unlink(path))
        .catch(() => undefined);
    }
    this.#mounts.delete(key);
    return this.#save();
  }

  /**
   * A node that was down stops its lost plugin together with the tasks, and gets no new one while it is ineligible. The
   * kernel's unmount is enough to end all writes. The record stays, so that the plugin can clean up if it returns.
   */
  async #unmountWithoutPlugin(mount: MountKey & Pick<Mount, "pluginId" | "externalId">): Promise<Result<void>> {
    const folder = this.folderOf(mount.pluginId);
    const isLast = this.#sharing(mount).every(({ isEnded }) => isEnded);
    for (const place of isLast ? [targetOf(mount), stagingOf(mount)] : [targetOf(mount)]) {
      const unmounted = await unmountBelow(folder, place);
      if (!unmounted.ok) return unmounted;
    }
    return ok(undefined);
  }

  /** Returns the other mounts of the same volume. */
  #sharing(mount: MountKey & Pick<Mount, "pluginId" | "externalId">): Mount[] {
    return [...this.#mounts.values()].filter(
      (other) =>
        other.pluginId === mount.pluginId && other.externalId === mount.externalId && keyOf(other) !== keyOf(mount),
    );
  }

  get #file(): string {
    return join(this.#folder, "mounts.json");
  }

  #put(mount: Mount): Result<void> {
    this.#mounts.set(keyOf(mount), mount);
    return this.#save();
  }

  #save(): Result<void> {
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    return writeChecked(this.#file, VERSIONS.current, [...this.#mounts.values()]);
  }
}

async function undo(plugin: Instance, mount: Mount, isLast: boolean): Promise<Result<unknown>> {
  const { unpublish, unstage } = await import("./protocol.ts");
  const paths = pathsOf(plugin, mount);
  const unpublished = await unpublish(plugin, mount.externalId, paths);
  return unpublished.ok && isLast && paths.stagingTargetPath !== ""
    ? unstage(plugin, mount.externalId, paths)
    : unpublished;
}

function pathsOf({ task: { mountsPath }, info }: Instance, mount: Mount): PluginPaths {
  return {
    stagingTargetPath: info.nodeInfo?.requiresNodeStageVolume ? join(mountsPath, stagingOf(mount)) : "",
    targetPath: join(mountsPath, targetOf(mount)),
  };
}

export function unhealthy(pluginId: string, code: "unavailable" | "conflict" = "unavailable"): Result<never> {
  return err(code, `plugin ${pluginId} is not healthy on the node`, {
    hint: `see \`drover plugin status ${pluginId}\``,
  });
}
