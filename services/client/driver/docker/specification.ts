import { createHash } from "node:crypto";
import type Docker from "dockerode";
import { err, ok, type Result } from "#core/base";
import type { LaunchRequest, TaskPort } from "#client/driver/contract";
import { networkOf } from "./network.ts";
import { capabilitiesOf } from "./policy.ts";
import type { Launch, Setup } from "./setup.ts";

export const OWNER_LABEL = "drover.owner";
/** Holds the id of the run, or for a pause container the id of the allocation. */
export const HOLDER_LABEL = "drover.holder";
/** The prefix of Nomad's labels. Containers get these too, because collectors of logs and metrics look for them. */
const COMPATIBLE_LABELS = "com.hashicorp.nomad.";

const MIB = 1024 * 1024;
const SHARES = { min: 2, max: 262_144 };
const QUOTA_MIN_US = 1_000;

/** Returns `TASK-ALLOCATION`. A task name that is not valid in a container name is replaced by its hash. */
export function containerName({ taskName, allocId }: LaunchRequest): string {
  const isUsable = /^[a-z\d][\w.-]{0,127}$/i.test(taskName);
  return `${isUsable ? taskName : createHash("sha256").update(taskName).digest("hex").slice(0, 12)}-${allocId}`;
}

export function environmentList(env: Readonly<Record<string, string>>): string[] {
  return Object.entries(env).map(([name, value]) => `${name}=${value}`);
}

/** Describes the container of a task, except for its image and its mounts. */
export function taskContainer(launch: Launch, ports: readonly TaskPort[]): Result<Docker.ContainerCreateOptions> {
  const { request, config } = launch;
  const ulimits = ulimitsOf(config.ulimit);
  if (!ulimits.ok) return ulimits;
  const network = networkOf(launch, ports);
  const words = [...(config.command === "" ? [] : [config.command]), ...config.args];
  const mapped = Object.entries(config.port_map).map(
    ([label, to]) => [`NOMAD_PORT_${label.replaceAll(/\W/g, "_")}`, to] as const,
  );
  return ok({
    ...network,
    ...(words.length > 0 && { Cmd: words }),
    ...(config.entrypoint.length > 0 && { Entrypoint: [...config.entrypoint] }),
    ...(config.healthchecks.disable && { Healthcheck: { Test: ["NONE"] } }),
    Env: environmentList({ ...request.env, ...Object.fromEntries(mapped) }),
    User: request.user || config.user,
    WorkingDir: config.work_dir || config.working_dir,
    Tty: config.tty,
    OpenStdin: config.interactive,
    Labels: { ...config.labels, ...extraLabels(launch), ...ownLabels(launch, request.runId, request.allocId) },
    HostConfig: {
      ...network.HostConfig,
      ...limitsOf(launch),
      ...isolationOf(launch),
      Ulimits: ulimits.value,
      LogConfig: loggingOf(launch),
    },
  });
}

/** Describes a container that does nothing but hold the network namespace of a group. */
export function pauseContainer(setup: Setup, allocId: string, hostname: string): Docker.ContainerCreateOptions {
  return {
    Hostname: hostname,
    Labels: ownLabels(setup, allocId, allocId),
    HostConfig: { NetworkMode: "none", CapDrop: ["ALL"] },
  };
}

function ownLabels({ name, context }: Setup, holder: string, allocId: string): Record<string, string> {
  return {
    [OWNER_LABEL]: ownerOf({ name, context }),
    [HOLDER_LABEL]: holder,
    [`${COMPATIBLE_LABELS}alloc_id`]: allocId,
  };
}

/**
 * Returns the value of the owner label. It includes the driver's name, because both drivers of a node may talk to the
 * same Podman, and neither may remove the containers of the other.
 */
export function ownerOf({ name, context }: Pick<Setup, "name" | "context">): string {
  return `${context.nodeId}-${name}`;
}

function extraLabels({ request, options, context }: Launch): Record<string, string> {
  const known = Object.entries({
    job_name: request.jobName,
    job_id: request.jobId,
    task_group_name: request.groupName,
    task_name: request.taskName,
    namespace: request.namespace,
    node_name: context.nodeName,
    node_id: context.nodeId,
  });
  const isWanted = (name: string): boolean =>
    options.extra_labels.some((pattern) =>
      pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
    );
  return Object.fromEntries(
    known.filter(([name]) => isWanted(name)).map(([name, value]) => [COMPATIBLE_LABELS + name, value]),
  );
}

function limitsOf({ request, config, options }: Launch): Docker.HostConfig {
  const { cpuMhz, memoryMb, memoryMaxMb, coreMhz = cpuMhz } = request.resources;
  const hardMb = memoryMaxMb < 0 ? 0 : Math.max(memoryMb, memoryMaxMb, config.memory_hard_limit);
  const quotaUs = Math.max(QUOTA_MIN_US, Math.round((config.cpu_cfs_period * cpuMhz) / coreMhz));
  return {
    Memory: hardMb * MIB,
    // This is the limit for memory and swap together, so the task cannot swap.
    MemorySwap: hardMb * MIB,
    MemoryReservation: hardMb === memoryMb ? 0 : memoryMb * MIB,
    CpuShares: Math.min(SHARES.max, Math.max(SHARES.min, cpuMhz)),
    CpusetCpus: request.cores.join(",") || config.cpuset_cpus,
    ...(config.cpu_hard_limit && { CpuPeriod: config.cpu_cfs_period, CpuQuota: quotaUs }),
    PidsLimit: config.pids_limit || options.pids_limit || undefined,
    OomScoreAdj: config.oom_score_adj,
    ShmSize: config.shm_size,
    StorageOpt: config.storage_opt,
  };
}

function isolationOf(launch: Launch): Docker.HostConfig & { CgroupnsMode: string } {
  const { config } = launch;
  const mode = (name: string): string => (name === "private" ? "" : name);
  return {
    ...capabilitiesOf(launch),
    Privileged: config.privileged,
    ReadonlyRootfs: config.readonly_rootfs,
    SecurityOpt: [...config.security_opt],
    Runtime: config.runtime,
    Init: config.init,
    GroupAdd: [...config.group_add],
    Sysctls: config.sysctl,
    IpcMode: config.ipc_mode,
    PidMode: mode(config.pid_mode),
    UTSMode: mode(config.uts_mode),
    UsernsMode: config.userns_mode,
    CgroupnsMode: config.cgroupns,
    Devices: devicesOf(launch),
  };
}

function devicesOf({ request, config }: Launch): Docker.DeviceMapping[] {
  const named = config.devices.map((device) => ({
    hostPath: device.host_path,
    taskPath: device.container_path || device.host_path,
    permissions: device.cgroup_permissions,
  }));
  return [...named, ...(request.devices ?? [])].map(({ hostPath, taskPath, permissions }) => ({
    PathOnHost: hostPath,
    PathInContainer: taskPath,
    CgroupPermissions: permissions,
  }));
}

function ulimitsOf(limits: Readonly<Record<string, string>>): Result<Docker.Ulimit[]> {
  const ulimits: Docker.Ulimit[] = [];
  for (const [name, value] of Object.entries(limits)) {
    const [, soft, hard = soft] = /^(-1|\d+)(?::(-1|\d+))?$/.exec(value) ?? [];
    if (soft === undefined) return err("invalid", `ulimit.${name} must be a number or "SOFT:HARD"`);
    ulimits.push({ Name: name, Soft: Number(soft), Hard: Number(hard) });
  }
  return ok(ulimits);
}

/**
 * Configures the daemon's log. It holds the output while no agent runs, so by default it may grow as large as the
 * task's own log files. Docker's format `local` is not used, because version 20.10 drops the line break after a long
 * line in it.
 */
function loggingOf({ name, request: { logs }, config: { logging }, options }: Launch): Docker.HostConfig["LogConfig"] {
  const type = logging.type || options.logging.type;
  const settings = { ...(logging.type === "" && options.logging.config), ...logging.config };
  if (!["", "nomad", "json-file"].includes(type)) return { Type: type, Config: settings };
  const sizeBytes = logs.maxFiles * logs.maxFileSizeBytes;
  if (name === "podman") return { Type: "k8s-file", Config: { "max-size": String(sizeBytes * 2), ...settings } };
  return { Type: "json-file", Config: { "max-file": "2", "max-size": String(sizeBytes), ...settings } };
}
