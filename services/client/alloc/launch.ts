import { err, ok, type Result } from "#core/base";
import { chooseEnvoyDriver, withEnvoyDriver } from "#core/connect";
import { type Allocation, type Job, proxiesIn, runningHoursOf, type Task, type TaskGroup } from "#core/model";
import { isolatedDirectories, type LaunchRequest } from "#client/driver/contract";
import { findUser, type User } from "#client/process";
import {
  allocPlaces,
  droppedByShell,
  interpolate,
  interpolateDeep,
  isTaskFolder,
  notActedOn,
  type Scope,
  taskPlaces,
  taskPorts,
  taskScope,
} from "#client/task";
import type { AllocEnvironment, GroupInJob, TaskInJob } from "./contract.ts";
import type { Additions } from "./hooks/contract.ts";
import type { HookRunner } from "./hooks/hook-runner.ts";

const MIB = 1024 * 1024;
const DEFAULT_LOGS = { maxFiles: 10, maxFileSizeMb: 10, disabled: false };

/** Returns the reason why the task must not be started, or undefined if it may be. */
export function validate({ job, group, task }: TaskInJob, environment: AllocEnvironment): string | undefined {
  if (!isTaskFolder(task.name))
    return `a task cannot be named ${JSON.stringify(task.name)}, because the name cannot be used for the folder of the task`;
  if (!environment.usableDrivers.has(task.driver)) return `driver "${task.driver}" is not available on this node`;
  const hours = runningHoursOf(task);
  if (!hours.ok) return `this node cannot follow the schedule: ${hours.failure.message}`;
  const refused = notActedOn(job, group, task);
  return refused.length === 0 ? undefined : refused.join("; ");
}

/**
 * Returns the user that the task runs as, if it is not the agent's own user. The result is undefined unless the agent
 * is root, because only root can change the owner of a folder. A user that does not exist is ignored here, because the
 * driver refuses it with a better message.
 */
export function ownerOf(of: TaskInJob, environment: AllocEnvironment): User | undefined {
  const user = of.task.user || environment.drivers.get(of.task.driver)?.capabilities.defaultUser;
  if (user === undefined || process.getuid?.() !== 0) return undefined;
  const found = findUser(interpolate(user, scopeOf(of, environment)));
  return found.ok && found.value.uid !== 0 ? found.value : undefined;
}

export function runsImage(task: Task, environment: AllocEnvironment): boolean {
  return environment.drivers.get(task.driver)?.capabilities.filesystem === "image";
}

export function ownersOf(of: GroupInJob, environment: AllocEnvironment): User[] {
  const owners = (of.group.tasks ?? []).flatMap((task) => ownerOf({ ...of, task }, environment) ?? []);
  return [...new Map(owners.map((owner) => [owner.uid, owner])).values()];
}

export function scopeOf(of: TaskInJob, environment: AllocEnvironment, added: Additions = {}): Scope {
  const alloc = allocPlaces(environment.allocDirectory, of.allocation.id);
  const places = taskPlaces(alloc, of.task.name);
  const filesystem = environment.drivers.get(of.task.driver)?.capabilities.filesystem ?? "none";
  return taskScope({
    ...of,
    hookEnv: added.env,
    secrets: added.secrets,
    node: environment.node(),
    network: environment.networks.statusOf(of.allocation.id),
    region: environment.region,
    // A task with an image inherits no variables from the node, whose PATH and HOME would override the image's.
    hostEnv: filesystem === "image" ? {} : environment.hostEnv,
    directories:
      filesystem === "none"
        ? { alloc: alloc.shared, task: places.local, secrets: places.secrets }
        : isolatedDirectories,
  });
}

export function launchRequest(
  of: TaskInJob,
  environment: AllocEnvironment,
  runId: string,
  added: Additions,
): LaunchRequest {
  const alloc = allocPlaces(environment.allocDirectory, of.allocation.id);
  const places = taskPlaces(alloc, of.task.name);
  const scope = scopeOf(of, environment, added);
  const logs = of.task.logConfig ?? DEFAULT_LOGS;
  const cpu = environment.node().nodeResources?.cpu;
  const granted = of.allocation.allocatedResources?.tasks?.[of.task.name];
  return {
    runId,
    allocId: of.allocation.id,
    taskName: of.task.name,
    groupName: of.group.name,
    jobId: of.job.id,
    jobName: of.job.name,
    parentJobId: of.job.parentId,
    namespace: of.allocation.namespace,
    taskDirectory: places.root,
    allocDirectory: alloc.shared,
    env: scope.env,
    user: interpolate(of.task.user, scope),
    // Only the values of settings are interpolated. The servers check settings such as `network_mode` by name, and an
    // interpolated name would bypass that check.
    config: Object.fromEntries(
      Object.entries(of.task.config ?? {}).map(([name, value]) => [name, interpolateDeep(value, scope)]),
    ),
    logs: {
      directory: alloc.logs,
      prefix: of.task.name,
      maxFiles: Math.max(1, logs.maxFiles),
      maxFileSizeBytes: Math.max(1, logs.maxFileSizeMb) * MIB,
      disabled: logs.disabled,
    },
    cores: granted?.cpu.reservedCores ?? [],
    resources: {
      cpuMhz: granted?.cpu.cpuShares ?? 0,
      coreMhz: cpu?.totalCpuCores ? cpu.cpuShares / cpu.totalCpuCores : undefined,
      memoryMb: granted?.memory.memoryMb ?? 0,
      memoryMaxMb: granted?.memory.memoryMaxMb ?? 0,
    },
    ports: taskPorts(of.allocation, of.task.name),
    mounts: [],
    network: undefined,
    resolvFile: undefined,
  };
}

/** Names the variables of the job that the task will not see, so that the author of the job can be told. */
export function lostVariables(of: TaskInJob, environment: AllocEnvironment): string[] {
  return runsImage(of.task, environment) ? [] : droppedByShell(of.task.env ?? {});
}

/** Returns the job, the group and the tasks of an allocation that the servers have sent. */
export function groupOf(allocation: Allocation): Result<{ job: Job; group: TaskGroup; tasks: readonly Task[] }> {
  const { job } = allocation;
  if (job === null) return err("invalid", `allocation ${allocation.id} came without its job`);
  const group = (job.taskGroups ?? []).find((candidate) => candidate.name === allocation.taskGroup);
  if (group === undefined) return err("invalid", `job "${job.id}" has no group "${allocation.taskGroup}"`);
  const tasks = group.tasks ?? [];
  return tasks.length > 0 ? ok({ job, group, tasks }) : err("invalid", `group "${group.name}" has no task`);
}

/**
 * Returns a group as this node runs it. The driver of its proxies is chosen once and stored, because the next agent
 * must ask the same driver for their processes.
 */
export function groupOnNode(group: TaskGroup, hooks: HookRunner, environment: AllocEnvironment): TaskGroup {
  if (proxiesIn(group).length === 0) return group;
  const memory = hooks.memory({ hook: "envoy-driver", task: "" });
  if (memory.state === undefined) memory.save(chooseEnvoyDriver(group, environment.node()));
  return withEnvoyDriver(group, memory.state as string, environment.node());
}
