import { join, resolve } from "node:path";
import type { Duplex } from "node:stream";
import { err, type Logger, ok, type Result, shellWord } from "#core/base";
import type { AgentSettings } from "#core/config";
import type { ServeProxy } from "#client/alloc";
import { TaskApi } from "#client/http";
import type { ServerLink } from "#client/link";
import { type ClientConfig, ClientNode, defaultGarbage, type LeaveOptions, stopTasks } from "#client/node";
import { NodeMeter } from "#client/telemetry";
import type { ReadApi } from "#client/template";
import type { ServerAccess } from "#mesh/native";
import type { DataDirectory } from "./data-directory.ts";
import { isUsedByOtherContainer } from "./data-lock.ts";
import { dynamicPortsOf } from "./dynamic-ports.ts";
import { artifactSettings, templateSettings } from "./hook-settings.ts";
import { leftoversIn } from "./leftovers.ts";
import { hostNetworksOf, networkConfig } from "./network-settings.ts";
import { advertisedHttp, type AgentOptions } from "./options.ts";
import { revision, systemTimers } from "#cli/platform";
import type { Machine } from "./server-part.ts";
import { vaultClusters } from "./vault-settings.ts";

const DEFAULT_MAX_KILL_TIMEOUT_MS = 30_000;
const DEV_KILL_TIMEOUT_MS = 3000;
const MESH_ANSWER_BYTES_MAX = 64 * 1024 * 1024;
const LEAVE_DEADLINE_MS = 5000;
const PLUGIN_PORTS = { min: 14_000, max: 14_512 };

export async function openClient(
  options: AgentOptions,
  directory: DataDirectory,
  link: ServerLink,
  { readApi, ownApi }: { readonly readApi: ReadApi; readonly ownApi: () => Duplex },
  machine: Machine,
): Promise<Result<ClientNode>> {
  const { clock, timers, random, logger, outages, consul } = machine;
  const config = clientConfig(options, directory);
  const vault = await vaultClusters(options.settings);
  if (!vault.ok) return vault;
  const taskApi = new TaskApi(ownApi);
  const serveTask = taskApi.serve.bind(taskApi);
  const observer = new NodeMeter(machine.telemetry, machine.logger.child("tasks"));
  const opened: Promise<Result<ClientNode>> = ClientNode.open({
    observer,
    config,
    vaultClusters: vault.value,
    clock,
    timers,
    random,
    logger: logger.child("client"),
    link,
    readApi,
    serveTask,
    diagnose: machine.diagnose,
    serveProxy: lazyMesh(machine, { region: options.region, post: poster(readApi, () => opened) }),
    outages,
    consul,
  });
  const client = await opened;
  if (client.ok)
    machine.every(machine.telemetry.settings.collection_interval, observer.attach(client.value, config.allocDirectory));
  return client;
}

/** Sends the requests of the native mesh to the servers, with the credentials of the node. */
function poster(readApi: ReadApi, opened: () => Promise<Result<ClientNode>>): ServerAccess["post"] {
  return async (path, body, signal) => {
    const client = await opened();
    if (!client.ok) return client;
    const { id, secretId } = client.value.node;
    const answer = await readApi(path, MESH_ANSWER_BYTES_MAX, signal, `${id}:${secretId.reveal("authenticate")}`, body);
    return answer.ok ? ok(answer.value.text) : answer;
  };
}

/** Loads the mesh when the first proxy starts, because Envoy's message types would delay the start of every agent. */
function lazyMesh(machine: Machine, servers: ServerAccess): ServeProxy {
  let loaded: Promise<ServeProxy> | undefined;
  return async (request) =>
    (await (loaded ??= import("./mesh-part.ts").then(({ openMesh }) => openMesh(machine, servers))))(request);
}

/**
 * Returns the options for shutting down the client. With `-dev`, the tasks are stopped and all files are removed.
 * Otherwise the tasks keep running, and the next agent takes them over.
 */
export function leaveOptions({ isDev, dataDir, settings }: AgentOptions, hurry: AbortSignal): LeaveOptions {
  // If the state directory is configured separately, `agent stop-tasks` needs the configuration file to find it.
  const where = settings.client?.state_dir === undefined ? `-data-dir ${shellWord(dataDir)}` : "-config FILE";
  return {
    stopCommand: `drover agent stop-tasks ${where}`,
    stopTasks: isDev,
    killTimeoutCapMs: DEV_KILL_TIMEOUT_MS,
    deadlineMs: LEAVE_DEADLINE_MS,
    removeFiles: isDev,
    hurry,
  };
}

/**
 * Stops the tasks that an agent with these settings has left running. Returns their number, and a description of what
 * may remain in Consul and Vault.
 */
export async function stopTasksOf(
  settings: AgentSettings,
  dataDir: string | undefined,
  logger: Logger,
): Promise<Result<{ readonly count: number; readonly leftovers: readonly string[] }>> {
  const root = dataDir ?? settings.data_dir;
  const stateDirectory = settings.client?.state_dir ?? (root === undefined ? undefined : join(root, "client"));
  if (stateDirectory === undefined)
    return err("invalid", "no data directory is named", { hint: "add -data-dir DIR, or -config FILE" });
  if (root !== undefined && isUsedByOtherContainer(root))
    return err("conflict", `data directory ${root} is in use by a process in another container`, {
      hint: "stop that agent first, and then run this command again",
    });
  const maxKillTimeoutMs = settings.client?.max_kill_timeout ?? DEFAULT_MAX_KILL_TIMEOUT_MS;
  const stopped = await stopTasks({ stateDirectory, timers: systemTimers, logger }, maxKillTimeoutMs);
  return stopped.ok ? ok({ count: stopped.value, leftovers: leftoversIn(stateDirectory) }) : stopped;
}

function clientConfig(options: AgentOptions, directory: DataDirectory): ClientConfig {
  const { settings, isDev } = options;
  const client = settings.client ?? {};
  return {
    name: options.nodeName,
    region: options.region,
    datacenter: options.datacenter,
    nodeClass: client.node_class ?? "",
    nodePool: client.node_pool ?? "default",
    meta: client.meta ?? {},
    stateDirectory: directory.clientState,
    allocDirectory: directory.allocations,
    network: networkConfig(options),
    fingerprint: {
      networkInterface: client.network_interface ?? "",
      loopbackOnly: isDev,
      hostNetworks: hostNetworksOf(client),
      prefersIpv6: client.preferred_address_family === "ipv6",
      networkSpeedMbits: client.network_speed ?? 0,
      cpuTotalComputeMhz: client.cpu_total_compute ?? 0,
      memoryTotalMib: client.memory_total_mb ?? 0,
      diskTotalMib: client.disk_total_mb ?? 0,
      diskFreeMib: client.disk_free_mb ?? 0,
      minDynamicPort: dynamicPortsOf(client).min,
      maxDynamicPort: dynamicPortsOf(client).max,
      reservableCores: client.reservable_cores,
      reserved: reservedOf(client.reserved),
      advertiseAddress: advertisedHttp(options),
      revision: revision(),
    },
    options: client.options ?? {},
    plugins: pluginsOf(options),
    externalPlugins: {
      directory: resolve(settings.plugin_dir || join(directory.root, "plugins")),
      blocks: new Map(Object.entries(settings.plugin ?? {})),
      ports: { min: client.client_min_port ?? PLUGIN_PORTS.min, max: client.client_max_port ?? PLUGIN_PORTS.max },
    },
    artifact: artifactSettings(client, isDev),
    template: templateSettings(client),
    chrootEnv: client.chroot_env,
    cgroupParent: client.cgroup_parent,
    maxKillTimeoutMs: client.max_kill_timeout ?? DEFAULT_MAX_KILL_TIMEOUT_MS,
    disableRemoteExec: client.disable_remote_exec,
    garbage: {
      intervalMs: client.gc_interval ?? defaultGarbage.intervalMs,
      parallelDestroys: client.gc_parallel_destroys ?? defaultGarbage.parallelDestroys,
      diskUsagePercent: client.gc_disk_usage_threshold ?? defaultGarbage.diskUsagePercent,
      inodeUsagePercent: client.gc_inode_usage_threshold ?? defaultGarbage.inodeUsagePercent,
      maxAllocs: client.gc_max_allocs ?? defaultGarbage.maxAllocs,
      keepLogsBytes: (client.gc_keep_logs_mb ?? 0) * 1024 * 1024,
      keepLogsAgeMs: client.gc_keep_logs_age ?? defaultGarbage.keepLogsAgeMs,
    },
    volumes: volumesConfig(options, directory),
    nodeMaxAllocs: client.node_max_allocs ?? 0,
    hostEnv: process.env,
    ownUid: process.getuid?.() ?? 0,
  };
}

/**
 * Returns the `plugin` settings by driver name. The prefix `nomad-driver-` is dropped: Nomad uses it for drivers that
 * are separate programs.
 */
function pluginsOf({ settings, isDev }: AgentOptions): ClientConfig["plugins"] {
  const blocks = Object.entries(settings.plugin ?? {});
  const plugins = Object.fromEntries(
    blocks.map(([name, { config }]) => [name.replace(/^nomad-driver-/, ""), config ?? {}]),
  );
  const byOption = settings.client?.options?.["driver.raw_exec.enable"];
  const enabled = byOption === undefined ? isDev : byOption === "1" || byOption === "true";
  return { ...plugins, raw_exec: { enabled, ...plugins["raw_exec"] } };
}

function volumesConfig({ settings }: AgentOptions, { root }: DataDirectory): ClientConfig["volumes"] {
  const { host_volume: blocks = {}, ...client } = settings.client ?? {};
  return {
    configured: Object.entries(blocks).map(([name, { path = "", read_only: readOnly = false }]) => ({
      name,
      path,
      readOnly,
      id: "",
    })),
    volumesDirectory: resolve(client.host_volumes_dir || join(root, "host_volumes")),
    pluginDirectory: resolve(client.host_volume_plugin_dir || join(root, "host_volume_plugins")),
    isCollectedWithNode: client.gc_volumes_on_node_gc ?? false,
  };
}

function reservedOf(
  reserved: NonNullable<AgentOptions["settings"]["client"]>["reserved"],
): ClientConfig["fingerprint"]["reserved"] {
  return {
    cpuMhz: reserved?.cpu ?? 0,
    memoryMib: reserved?.memory ?? 0,
    diskMib: reserved?.disk ?? 0,
    ports: reserved?.reserved_ports ?? "",
    cores: reserved?.cores ?? [],
  };
}
