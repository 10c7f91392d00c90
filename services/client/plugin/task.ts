import { createHash } from "node:crypto";
import { dirname } from "node:path";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { formatCoreList } from "#core/values";
import { type DriverContext, isolatedDirectories, type LaunchRequest, type TaskMount } from "#client/driver/contract";
import { bindMount, chrootMounts } from "#client/driver/isolation";
import { readResolv } from "#client/network";
import {
  NetworkIsolationSpec_NetworkIsolationMode as NetworkMode,
  type ResourcesSchema,
  type TaskConfigSchema,
} from "#plugin-protocol/driver";

const MIB = 1024 * 1024;

/** The facts about a run that the launch request does not contain. */
export interface Surroundings {
  readonly context: DriverContext;
  readonly config: Uint8Array;
  readonly needsChroot: boolean;
  readonly totalMhz: number;
  readonly cgroupFolder: string;
  readonly stdout: string;
  readonly stderr: string;
  /** The namespace of the group, if the plugin itself has created it. */
  readonly ownNetwork: OwnNetwork | undefined;
}

export interface OwnNetwork {
  readonly path: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** Returns the id under which a plugin knows a run. Plugins expect three parts, and build names from them. */
export function taskIdOf({ allocId, taskName, runId }: LaunchRequest): string {
  return `${allocId}/${taskName}/${createHash("sha256").update(runId).digest("hex").slice(0, 8)}`;
}

export function taskOf(request: LaunchRequest, around: Surroundings): MessageInitShape<typeof TaskConfigSchema> {
  const { context, ownNetwork } = around;
  const { network, devices = [] } = request;
  const resolvFile = network?.resolvFile ?? request.resolvFile;
  const dns = resolvFile === undefined ? undefined : readResolv(resolvFile);
  return {
    id: taskIdOf(request),
    name: request.taskName,
    msgpackDriverConfig: around.config,
    env: request.env,
    deviceEnv: request.deviceEnv ?? {},
    resources: resourcesOf(request, around),
    mounts: [...(around.needsChroot ? chrootOf(request, context) : []), ...request.mounts].map(mountOf),
    devices: devices.map(({ permissions, ...paths }) => ({ ...paths, cgroupPermissions: permissions })),
    user: request.user,
    allocDir: dirname(request.taskDirectory),
    stdoutPath: around.stdout,
    stderrPath: around.stderr,
    taskGroupName: request.groupName,
    jobName: request.jobName,
    jobId: request.jobId,
    parentJobId: request.parentJobId ?? "",
    allocId: request.allocId,
    namespace: request.namespace,
    nodeName: context.nodeName,
    nodeId: context.nodeId,
    ...(dns && {
      dns: {
        servers: [...(dns.servers ?? [])],
        searches: [...(dns.searches ?? [])],
        options: [...(dns.options ?? [])],
      },
    }),
    ...(network && {
      networkIsolationSpec: {
        mode: NetworkMode.GROUP,
        path: network.namespacePath,
        ...ownNetwork,
        ...(network.hostname !== "" && { hostsConfig: { hostname: network.hostname, address: network.address ?? "" } }),
      },
    }),
  };
}

/** A plugin with a chroot expects the system's folders in the folder of the task. Mounts make copies unnecessary. */
function chrootOf({ allocDirectory }: LaunchRequest, { isolation }: DriverContext): TaskMount[] {
  return [...chrootMounts(isolation.chrootEnv, []), bindMount(allocDirectory, isolatedDirectories.alloc, false)];
}

function mountOf({ hostPath, taskPath, isReadOnly, propagation }: TaskMount) {
  return { hostPath, taskPath, readonly: isReadOnly, propagationMode: propagation };
}

function resourcesOf(request: LaunchRequest, around: Surroundings): MessageInitShape<typeof ResourcesSchema> {
  const { cpuMhz, memoryMb, memoryMaxMb } = request.resources;
  const cpuShares = BigInt(cpuMhz);
  return {
    allocatedResources: {
      cpu: { cpuShares },
      memory: { memoryMb: BigInt(memoryMb), memoryMaxMb: BigInt(memoryMaxMb) },
    },
    linuxResources: {
      cpuShares,
      memoryLimitBytes: BigInt(memoryMb * MIB),
      cpusetCpus: formatCoreList(request.cores),
      cpusetCgroup: around.cgroupFolder,
      percentTicks: cpuMhz / Math.max(1, around.totalMhz),
    },
    ports: request.ports.map(({ label, hostIp, hostPort, to }) => ({ label, hostIp, value: hostPort, to })),
  };
}
