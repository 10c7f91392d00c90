import type { Job, Task, TaskGroup } from "#core/model";
import { groupOf } from "#core/store";
import { encodeValue } from "#core/wire";

/**
 * The effect of a new job version on an allocation: none, because it already runs that version; an update in place; or
 * a replacement.
 */
export type UpdateKind = "none" | "in-place" | "destructive";

/**
 * Decides whether the allocations of a group can continue under the new version or must be replaced. They must be
 * replaced if anything has changed that a running task can see or that was used to start it.
 */
export function updateKind(before: Job, after: Job, groupName: string): UpdateKind {
  const [old, next] = [groupOf(before, groupName), groupOf(after, groupName)];
  if (!old || !next) return "destructive";
  return same(visible(before, old), visible(after, next)) ? "in-place" : "destructive";
}

/** Returns the parts of a job that a running allocation of the group depends on. */
function visible(job: Job, group: TaskGroup): unknown {
  return {
    // Nomad replaces the allocations of a renamed system job, and updates those of a renamed service in place.
    name: job.type === "system" ? job.name : "",
    ephemeralDisk: group.ephemeralDisk,
    networks: group.networks,
    consul: group.consul,
    connect: (group.services ?? []).filter((service) => service.connect !== null),
    volumes: group.volumes,
    renderTemplates: group.restartPolicy?.renderTemplates,
    tasks: (group.tasks ?? []).map((task) => visibleTask(job, group, task)),
  };
}

const visibleFields = [
  "name",
  "driver",
  "user",
  "config",
  "env",
  "artifacts",
  "vault",
  "secrets",
  "templates",
  "volumeMounts",
  "identity",
  "identities",
  "consul",
  "csiPluginConfig",
  "resources",
] as const satisfies readonly (keyof Task)[];

function visibleTask(job: Job, group: TaskGroup, task: Task): unknown {
  return {
    ...Object.fromEntries(visibleFields.map((field) => [field, task[field]])),
    meta: { ...job.meta, ...group.meta, ...task.meta },
    logsDisabled: task.logConfig?.disabled ?? false,
    role: roleOf(task),
  };
}

/**
 * Returns the hook of a task that runs once, or `lasting` for a main task or a sidecar. An allocation cannot follow a
 * change of this role. For example, a running task that became a poststop task would never be stopped.
 */
function roleOf({ lifecycle }: Task): string {
  if (lifecycle?.hook === "poststop") return "poststop";
  return !lifecycle?.hook || lifecycle.sidecar ? "lasting" : lifecycle.hook;
}

function same(left: unknown, right: unknown): boolean {
  return encodeValue(left) === encodeValue(right);
}
