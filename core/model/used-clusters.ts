import type { TaskGroup } from "./group.ts";
import type { Service } from "./service.ts";
import type { Task } from "./task.ts";

/**
 * Returns the Consul cluster of a service, task or group. A stored service says "default" if its author named no
 * cluster, so in that case the `consul` block of the task or the group decides.
 */
export function consulClusterOf(group: TaskGroup, task?: Task, service?: Service): string {
  if (service?.cluster && service.cluster !== "default") return service.cluster;
  return (task?.consul ?? group.consul)?.cluster || "default";
}

/** Returns the services of a group and of its tasks that are registered with Consul. */
export function consulServicesOf(group: TaskGroup): { readonly service: Service; readonly task: Task | undefined }[] {
  return [undefined, ...(group.tasks ?? [])].flatMap((task) =>
    ((task ?? group).services ?? [])
      .filter(({ provider }) => provider === "consul")
      .map((service) => ({ service, task })),
  );
}

/**
 * Returns the Consul and Vault clusters that a group may need. A task with a template counts as a user of Consul,
 * because any template may read from it.
 */
export function usedClusters(group: TaskGroup): { readonly consul: string[]; readonly vault: string[] } {
  const tasks = group.tasks ?? [];
  const readers = tasks.filter((task) => task.consul ?? group.consul ?? task.templates?.length);
  return {
    consul: [
      ...consulServicesOf(group).map(({ service, task }) => consulClusterOf(group, task, service)),
      ...readers.map((task) => consulClusterOf(group, task)),
    ],
    vault: tasks.flatMap(({ vault }) => (vault ? [vault.cluster || "default"] : [])),
  };
}
