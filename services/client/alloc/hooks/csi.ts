import { rm } from "node:fs/promises";
import { join, posix } from "node:path";
import { assert, err, messageWithHint, ok } from "#core/base";
import { csiRolesOf, csiVolumeRequests } from "#core/model";
import { events } from "#core/runner";
import { unmountBelow } from "#client/csi";
import type { TaskMount } from "#client/driver/contract";
import type { AllocContext, AllocHook, HookResult, TaskHook } from "./contract.ts";

const SOCKET_PATH_BYTES_MAX = 107;
/** The maximum number of events about one wait. A reason that keeps changing would push all other events out. */
const REASONS_MAX = 20;
/** After a reboot, a poststop task needs the plugin to start first. A stopped allocation never gets a new claim, though. */
const POSTSTOP_WAIT_MS = 120_000;

/** Mounts the CSI volumes of an allocation on the node. Its state is the folder that contains all such mounts. */
export const csiVolumes: AllocHook<string> = {
  name: "csi-volumes",
  repeats: "after-reboot",
  isNeeded: ({ group }) => csiVolumeRequests(group).length > 0,
  async run(context, memory) {
    const { volumes, timers } = context.environment;
    const saved = memory.save(volumes.csi.folder);
    if (!saved.ok) return saved;
    if (!context.haveMainTasksEnded) return mountAll(context, context.signal);
    const overdue = new AbortController();
    const timer = timers.after(POSTSTOP_WAIT_MS, () => overdue.abort());
    const mounted = await mountAll(context, AbortSignal.any([context.signal, overdue.signal]));
    timer.cancel();
    if (mounted.ok || !overdue.signal.aborted) return mounted;
    return err("timeout", "the main tasks have ended, and the CSI volumes were not mounted in time");
  },
  undo: (folder, { allocId, environment }) =>
    environment ? environment.volumes.csi.unmount(allocId) : unmountBelow(folder),
};

async function mountAll(context: AllocContext, signal: AbortSignal): Promise<HookResult> {
  const { allocation, group, environment } = context;
  const reasons: string[] = [];
  for (const [name, { type }] of Object.entries(group.volumes ?? {})) {
    if (type !== "csi") continue;
    const mounted = await environment.volumes.csi.mount({ allocId: allocation.id, name }, signal, (reason) => {
      const message = `Waiting for CSI volume ${JSON.stringify(name)}: ${reason}`;
      if (reasons.at(-1) === message || reasons.length === REASONS_MAX) return;
      reasons.push(message);
      context.emit({ type: "Task hook message", message, displayMessage: message });
    });
    if (mounted.ok) continue;
    const message = `cannot mount CSI volume ${JSON.stringify(name)}: ${messageWithHint(mounted.failure)}`;
    return { ok: false, failure: { message, recoverable: true } };
  }
  return ok({});
}

/** Gives a plugin its socket and the folder for its mounts, and watches its health. Its state is the folder of the socket. */
export const csiPlugin: TaskHook<string> = {
  name: "csi-plugin",
  repeats: "every-start",
  runsAtTakeover: true,
  isNeeded: ({ task }) => task.csiPluginConfig !== null,
  run({ allocation, task, driver, environment, control }, memory) {
    const [{ csi }, config] = [environment.volumes, task.csiPluginConfig];
    assert(config, "the hook runs only for plugins");
    const mountsVolumes = csiRolesOf(config.type).includes("node");
    const { filesystem } = driver.capabilities;
    if (mountsVolumes && filesystem === "chroot")
      return err(
        "invalid",
        `driver ${task.driver} keeps a task from mounting anything on the node, so it can run only a CSI plugin of the type controller; use docker, podman or raw_exec`,
      );
    const [socketFolder, mountsFolder] = [csi.socketFolderOf(allocation.id, task.name), csi.mounts.folderOf(config.id)];
    const isIsolated = filesystem !== "none";
    const [socketPath, mountsPath] = isIsolated
      ? [posix.resolve("/", config.mountDir), posix.resolve("/", config.stagePublishBaseDir)]
      : [socketFolder, mountsFolder];
    const socket = join(socketPath, "csi.sock");
    if (Buffer.byteLength(socket) > SOCKET_PATH_BYTES_MAX)
      return err(
        "invalid",
        `the path ${socket} is too long for a socket; choose a shorter ${isIsolated ? "mount_dir" : "data_dir for the agent"}`,
      );
    const saved = memory.state === undefined ? memory.save(socketFolder) : ok(undefined);
    if (!saved.ok) return saved;
    const running = control.running().then((runId) => runId !== undefined);
    const onTimeout = (reason: string): void =>
      control.fail(events.killingFailed(`The CSI plugin did not become healthy within its health_timeout: ${reason}`));
    control.keepOpen(csi.watch({ allocId: allocation.id, config, socketFolder, mountsPath, running, onTimeout }));
    const mounts: TaskMount[] = [
      { hostPath: socketFolder, taskPath: socketPath, isReadOnly: false, propagation: "private" },
    ];
    if (mountsVolumes)
      mounts.push(
        { hostPath: mountsFolder, taskPath: mountsPath, isReadOnly: false, propagation: "bidirectional" },
        // The devices that a controller attaches appear after the container has started.
        { hostPath: "/dev", taskPath: "/dev", isReadOnly: false, propagation: "private", isPrivileged: true },
      );
    const env = Object.hasOwn(task.env ?? {}, "CSI_ENDPOINT") ? {} : { CSI_ENDPOINT: `unix://${socket}` };
    return ok({ env, mounts: isIsolated ? mounts : [] });
  },
  undo: async (folder) => ok(await rm(folder, { recursive: true, force: true })),
};
