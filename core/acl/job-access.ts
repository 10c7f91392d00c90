import type { Failure } from "#core/base";
import type { Job, TaskGroup } from "#core/model";
import { type Caller, lacking } from "./caller.ts";
import type { Permissions } from "./permissions.ts";

/** Refuses a job if its submitter may not use its node pool or volumes, or may not register its CSI plugins. */
export function refuseJobContent(caller: Caller, job: Job): Failure | undefined {
  const { permissions } = caller;
  if (permissions.isManagement) return undefined;
  if (!permissions.mayRunIn(job.nodePool))
    return lacking(caller, `the node pool ${JSON.stringify(job.nodePool)}, which a node_pool rule denies`);
  for (const group of job.taskGroups ?? []) {
    const [need] = unmetNeeds(permissions, job.namespace, group);
    if (need !== undefined) return lacking(caller, `${need}, for group ${JSON.stringify(group.name)}`);
  }
  return undefined;
}

function* unmetNeeds(permissions: Permissions, namespace: string, { volumes, tasks }: TaskGroup): Generator<string> {
  for (const { type, source, readOnly } of Object.values(volumes ?? {})) {
    const capability = readOnly ? "mount-readonly" : "mount-readwrite";
    // `data[0]` is one of the volumes that `per_alloc` derives from `data`, so the rule for `data` covers it.
    const name = source.replace(/\[\d+\]$/, "");
    if (type !== "csi") {
      if (!permissions.onHostVolume(name, capability))
        yield `the capability "${capability}" on host_volume ${JSON.stringify(name)}`;
    } else if (!permissions.inNamespace(namespace, "csi-mount-volume") || !permissions.inRegion("plugin:read"))
      yield 'the capability "csi-mount-volume" and plugin { policy = "read" }';
  }
  if (tasks?.some((task) => task.csiPluginConfig) && !permissions.inNamespace(namespace, "csi-register-plugin"))
    yield 'the capability "csi-register-plugin"';
}
