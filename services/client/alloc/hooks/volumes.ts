import { posix } from "node:path";
import { err, type Failure, ok, ownMember, type Result, shortId } from "#core/base";
import {
  type Allocation,
  hostVolumeRequests,
  type VolumeMount,
  type VolumeRequest,
  type VolumeUse,
  volumeUse,
} from "#core/model";
import type { TaskMount } from "#client/driver/contract";
import { allocationIndex, interpolate } from "#client/task";
import type { AllocHook, HookResult, TaskContext, TaskHook } from "./contract.ts";

/** Holds the host volumes of an allocation until all its tasks have ended. */
export const holdVolumes: AllocHook<true> = {
  name: "hold-volumes",
  repeats: "never",
  isNeeded: ({ group }) => hostVolumeRequests(group).length > 0,
  async run(context, memory) {
    const { allocation, group, environment, signal } = context;
    const { holders } = environment.volumes;
    const uses = hostVolumeRequests(group).map((request) => useOf(allocation, request));
    const rival = holders.rivalOf(allocation.id, uses);
    if (rival !== undefined && context.haveMainTasksEnded)
      return err(
        "conflict",
        `the main tasks have ended, and allocation ${shortId(rival)} has the single-writer volume`,
      );
    if (rival !== undefined) {
      const message = `Waiting for allocation ${shortId(rival)} to stop writing to a single-writer volume`;
      context.emit({ type: "Task Setup", message, displayMessage: message });
    }
    const saved = memory.save(true);
    const held = saved.ok ? await holders.acquire(allocation.id, uses, signal) : saved;
    return held.ok ? ok({}) : hookFailure(held.failure);
  },
  reconcile({ allocation, group, environment, machine }, isDone) {
    const { holders } = environment.volumes;
    const uses = hostVolumeRequests(group).map((request) => useOf(allocation, request));
    // A process proves that the allocation got its volumes, even if both records of that are lost.
    const hasProcess = [...machine.tasks].some((task) => task.hasProcess);
    if (machine.isDone) holders.release(allocation.id);
    else if (isDone || (hasProcess && holders.rivalOf(allocation.id, uses) === undefined))
      holders.restore(allocation.id, uses);
    return holders.has(allocation.id) ? true : undefined;
  },
  undo: async (_state, { allocId, environment }) => ok(environment?.volumes.holders.release(allocId)),
};

/** Finds the paths of a task's volumes before every start, because a plugin may have to restore them after a reboot. */
export const mountVolumes: TaskHook = {
  name: "mount-volumes",
  repeats: "every-start",
  isNeeded: ({ task }) => (task.volumeMounts ?? []).length > 0,
  async run(context) {
    const { task, driver } = context;
    if (!driver.capabilities.canMount)
      return err(
        "invalid",
        `driver ${task.driver} cannot mount volumes; remove the volume_mount block, or use exec, java, docker or podman`,
      );
    const mounts: TaskMount[] = [];
    const scope = context.scope();
    for (const wanted of task.volumeMounts ?? []) {
      await context.environment.turn(context.allocation.id);
      const mount = await mountOf(context, { ...wanted, destination: interpolate(wanted.destination, scope) });
      if (!mount.ok) return hookFailure(mount.failure);
      mounts.push(mount.value);
    }
    return ok({ mounts });
  },
};

async function mountOf(context: TaskContext, wanted: VolumeMount): Promise<Result<TaskMount>> {
  const subject = `the mount of volume ${JSON.stringify(wanted.volume)}`;
  const request = ownMember(context.group.volumes ?? {}, wanted.volume);
  if (!request) return err("bad_request", `${subject} has no volume block in its group`);
  const taskPath = posix.resolve("/", wanted.destination);
  if (taskPath === "/") return err("bad_request", `${subject} needs a destination other than /`);
  const volume = await findVolume(context, request);
  if (!volume.ok) return volume;
  const isReadOnly = volume.value.readOnly || request.readOnly || wanted.readOnly;
  const propagation = (wanted.propagationMode || "private") as TaskMount["propagation"];
  // With bidirectional propagation, the task could cover the files of the volume with a mount of its own.
  if (isReadOnly && propagation === "bidirectional")
    return err("bad_request", `${subject} is read-only, so its propagation_mode cannot be bidirectional`);
  return ok({ hostPath: volume.value.path, taskPath, isReadOnly, propagation });
}

async function findVolume(
  { allocation, job, environment: { volumes } }: TaskContext,
  request: VolumeRequest,
): Promise<Result<{ readonly path: string; readonly readOnly: boolean }>> {
  const { name } = useOf(allocation, request);
  if (request.type !== "csi") return volumes.find(job.namespace, name);
  const path = volumes.csi.mounts.pathOf({ allocId: allocation.id, volumeId: name });
  return path.ok ? ok({ path: path.value, readOnly: false }) : path;
}

function useOf({ name }: Allocation, request: VolumeRequest): VolumeUse {
  return volumeUse(request, Number(allocationIndex(name)));
}

/**
 * Converts a failure to a `HookResult`. A mistake in the job is final. Other failures, such as a missing disk or a
 * failing plugin, are recoverable.
 */
function hookFailure({ code, message, hint }: Failure): HookResult {
  return {
    ok: false,
    failure: { message: hint === undefined ? message : `${message}; ${hint}`, recoverable: code !== "bad_request" },
  };
}
