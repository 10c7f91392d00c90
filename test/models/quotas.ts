import type { Command } from "#core/fsm";
import { type Job, Namespace, QuotaLimit, QuotaResources, QuotaSpec, Resources, type TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleJob, sampleTask } from "./samples.ts";

export function putQuota(amounts: Partial<QuotaResources>, name = "team", region = "global"): Command {
  const limits = [empty(QuotaLimit, { region, regionLimit: empty(QuotaResources, amounts) })];
  return { name: "quotaPut", payload: { spec: empty(QuotaSpec, { name, limits }), region } };
}

export function attachQuota(name = "default", quota = "team"): Command {
  return { name: "namespacePut", payload: { namespace: empty(Namespace, { name, quota }) } };
}

/** Returns a job whose allocations need 100 MHz and 100 MiB each, unless `resources` says otherwise. */
export function sizedJob(
  count: number,
  resources: Partial<Resources> = {},
  job: Partial<Job> = {},
  group: Partial<TaskGroup> = {},
): Job {
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 100, memoryMb: 100, ...resources }) })];
  return sampleJob({ taskGroups: [sampleGroup({ count, tasks, ephemeralDisk: null, ...group })], ...job });
}
