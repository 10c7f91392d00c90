import type { JobDraft, ServiceDraft, TaskGroupDraft } from "#core/model";

/**
 * Makes the native mesh the default for groups that have a `connect` block. All services of a group need the same
 * provider, so a group is left alone if one of them chooses Consul.
 */
export function preferNativeMesh(job: JobDraft): JobDraft {
  return { ...job, taskGroups: job.taskGroups?.map(preferInGroup) ?? null };
}

function preferInGroup(group: TaskGroupDraft): TaskGroupDraft {
  const all = [group, ...(group.tasks ?? [])].flatMap(({ services }) => services ?? []);
  if (!all.some(({ connect }) => connect) || all.some(({ provider }) => provider === "consul")) return group;
  const filled = (services: readonly ServiceDraft[] | null): ServiceDraft[] | null =>
    services?.map((service) => ({ ...service, provider: service.provider || "nomad" })) ?? null;
  const tasks = group.tasks?.map((task) => ({ ...task, services: filled(task.services) })) ?? null;
  return { ...group, services: filled(group.services), tasks };
}
