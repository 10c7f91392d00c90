import { connectVariables } from "#core/connect";
import {
  type AllocatedPortMapping,
  type Allocation,
  type AllocNetworkStatus,
  type Job,
  type NetworkResource,
  type Node,
  shownIdentities,
  type Task,
  type TaskGroup,
} from "#core/model";
import { formatCoreList } from "#core/values";
import type { TaskPort } from "#client/driver/contract";
import { API_SOCKET } from "./api-socket.ts";
import { interpolate, type Scope } from "./interpolate.ts";

/**
 * The variables that tasks inherit from the agent's environment. `*` at the end stands for any characters. No other
 * variables are passed on, because they may contain secrets of the user who started the agent, or options that change
 * how programs run.
 */
const PASSED_ON = ["PATH", "HOME", "USER", "LOGNAME", "SHELL", "LANG", "LANGUAGE", "LC_*", "TZ", "TMPDIR"];

/**
 * Returns the variables that tasks inherit from the agent's environment. The option `env.allowlist` adds names, and
 * `env.denylist` removes some.
 */
export function passedOn(
  environment: Readonly<Record<string, string | undefined>>,
  options: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const allowed = [...PASSED_ON, ...namesIn(options["env.allowlist"])];
  const denied = namesIn(options["env.denylist"] ?? options["env.blacklist"]);
  const passed = Object.entries(environment).filter(
    ([name, value]) => value !== undefined && isNamed(name, allowed) && !isNamed(name, denied),
  );
  return Object.fromEntries(passed) as Env;
}

function namesIn(list = ""): string[] {
  const names = list.split(",").map((name) => name.trim());
  return names.filter((name) => name !== "");
}

function isNamed(name: string, patterns: readonly string[]): boolean {
  return patterns.some((pattern) => (pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern));
}

export interface TaskContext {
  readonly allocation: Allocation;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly task: Task;
  readonly node: Node;
  /** The addresses of the group, if it has a network of its own. */
  readonly network?: AllocNetworkStatus | undefined;
  readonly region: string;
  /** The variables that tasks inherit from the agent's environment. */
  readonly hostEnv: Readonly<Record<string, string>>;
  /** The variables from hooks, such as those of templates. The `env` block can refer to them, but not replace them. */
  readonly hookEnv?: Readonly<Record<string, string>> | undefined;
  readonly secrets?: Scope["secrets"];
  readonly directories: { readonly alloc: string; readonly task: string; readonly secrets: string };
}

type Env = Record<string, string>;

/**
 * Returns the values that `${…}` can refer to in a task, and the task's environment. The environment consists of the
 * inherited variables, the `NOMAD_*` variables, and the `env` block of the job. Keep `patternMaker` in step with this
 * function, because the servers drop services that differ from its prediction.
 */
export function taskScope(context: TaskContext): Scope {
  const { secrets, hookEnv = {} } = context;
  const node = nodeValues(context.node, context.region);
  const ownLayers = ownVariables(context);
  const own = layeredScope({ node }, ownLayers);
  const ofMesh = connectVariables({ ...context, text: (written) => interpolate(written, own) });
  const base = [context.hostEnv, ...ownLayers, ofMesh, hookEnv];
  const scope = layeredScope({ node, secrets }, base);
  const added = Object.entries(context.task.env ?? {}).map(([key, value]) => [
    interpolate(key, scope),
    interpolate(value, scope),
  ]);
  return layeredScope({ node, secrets }, [...base, Object.fromEntries(added) as Env, hookEnv]);
}

/** Later layers take precedence. They are merged only on demand, because most callers look up just a few names. */
function layeredScope(others: Pick<Scope, "node" | "secrets">, layers: readonly Env[]): Scope {
  let merged: Env | undefined;
  return {
    ...others,
    variable: (name) => layers.findLast((layer) => Object.hasOwn(layer, name))?.[name],
    get env() {
      return (merged ??= Object.fromEntries(layers.flatMap((layer) => Object.entries(layer))));
    },
  };
}

const sharedLayers = new WeakMap<object, { readonly variant: string; readonly env: Env }>();

/** Builds the variables of `source` once for all tasks. `variant` stands for anything else that they depend on. */
function sharedLayer(source: object | null | undefined, build: () => Env, variant = ""): Env {
  if (!source) return {};
  const known = sharedLayers.get(source);
  if (known?.variant === variant) return known.env;
  const env = build();
  sharedLayers.set(source, { variant, env });
  return env;
}

/** Returns the names of variables that `/bin/sh` does not pass on, because they are not identifiers. */
export function droppedByShell(env: Readonly<Record<string, string>>): string[] {
  return Object.keys(env).filter((name) => !/^[A-Za-z_][A-Za-z0-9_]*$/.test(name));
}

export function nodeValues(node: Node, region: string): Readonly<Record<string, string>> {
  const values: Env = {
    "node.unique.id": node.id,
    "node.unique.name": node.name,
    "node.datacenter": node.datacenter,
    "node.region": region,
    "node.class": node.nodeClass,
    "node.pool": node.nodePool,
  };
  for (const [key, value] of Object.entries(node.attributes ?? {})) values[`attr.${key}`] = value;
  for (const [key, value] of Object.entries(node.meta ?? {})) values[`meta.${key}`] = value;
  return values;
}

function ownVariables(context: TaskContext): Env[] {
  const { allocation, network } = context;
  const ports = (): Env => ({ ...portVariables(context), ...otherTasksVariables(allocation) });
  return [
    identityVariables(context),
    resourceVariables(context),
    sharedLayer(allocation.allocatedResources, ports, JSON.stringify(network)),
    ...metaLayers(context),
    pathVariables(context),
  ];
}

function pathVariables(context: TaskContext): Env {
  return {
    NOMAD_ALLOC_DIR: context.directories.alloc,
    NOMAD_TASK_DIR: context.directories.task,
    NOMAD_SECRETS_DIR: context.directories.secrets,
    ...(shownIdentities(context.task).length > 0 && {
      NOMAD_UNIX_ADDR: `unix://${context.directories.secrets}/${API_SOCKET}`,
    }),
  };
}

function identityVariables({ allocation, job, task, region, node }: TaskContext): Env {
  return {
    NOMAD_ALLOC_ID: allocation.id,
    NOMAD_SHORT_ALLOC_ID: allocation.id.slice(0, 8),
    NOMAD_ALLOC_NAME: allocation.name,
    NOMAD_ALLOC_INDEX: allocationIndex(allocation.name),
    NOMAD_TASK_NAME: task.name,
    NOMAD_GROUP_NAME: allocation.taskGroup,
    NOMAD_JOB_ID: job.id,
    NOMAD_JOB_NAME: job.name,
    ...(job.parentId === "" ? {} : { NOMAD_JOB_PARENT_ID: job.parentId }),
    NOMAD_NAMESPACE: allocation.namespace,
    NOMAD_REGION: region,
    NOMAD_DC: node.datacenter,
  };
}

/** Returns the index in the name of an allocation, such as the 3 in `job.group[3]`. */
export function allocationIndex(name: string): string {
  return /\[(\d+)\]$/.exec(name)?.[1] ?? "";
}

function resourceVariables({ allocation, task }: TaskContext): Env {
  const granted = allocation.allocatedResources?.tasks?.[task.name];
  if (granted === undefined) return {};
  const cores = granted.cpu.reservedCores ?? [];
  return {
    NOMAD_CPU_LIMIT: String(granted.cpu.cpuShares),
    NOMAD_MEMORY_LIMIT: String(granted.memory.memoryMb),
    ...(granted.memory.memoryMaxMb > 0 ? { NOMAD_MEMORY_MAX_LIMIT: String(granted.memory.memoryMaxMb) } : {}),
    ...(cores.length > 0 ? { NOMAD_CPU_CORES: formatCoreList(cores) } : {}),
  };
}

function portVariables({ allocation, network }: TaskContext): Env {
  return Object.assign({}, ...groupPorts(allocation).map((port) => variablesOfPort(port, network))) as Env;
}

function groupPorts(allocation: Allocation): readonly AllocatedPortMapping[] {
  const shared = allocation.allocatedResources?.shared;
  return shared?.ports ?? (shared?.networks ?? []).flatMap(portsOf);
}

/** Returns the ports of the group, and those of the task's own deprecated `network` block. */
export function taskPorts(allocation: Allocation, task: string): TaskPort[] {
  const own = (allocation.allocatedResources?.tasks?.[task]?.networks ?? []).flatMap(portsOf);
  return [...groupPorts(allocation), ...own].map(({ label, hostIp, value, to }) => ({
    label,
    hostIp,
    hostPort: value,
    to: to > 0 ? to : value,
  }));
}

function portsOf(network: NetworkResource): AllocatedPortMapping[] {
  return [...(network.reservedPorts ?? []), ...(network.dynamicPorts ?? [])].map((port) => ({
    label: port.label,
    value: port.value,
    to: port.to,
    hostIp: network.ip,
    ignoreCollision: port.ignoreCollision,
  }));
}

function variablesOfPort(
  { label: written, value, to, hostIp }: AllocatedPortMapping,
  network?: AllocNetworkStatus,
): Env {
  const allocIp = network === undefined ? hostIp : network.address || "127.0.0.1";
  const label = sanitized(written);
  const inside = to > 0 ? to : value;
  const host = socketAddress(hostIp, value);
  return {
    [`NOMAD_IP_${label}`]: hostIp,
    [`NOMAD_PORT_${label}`]: String(inside),
    [`NOMAD_ADDR_${label}`]: host,
    [`NOMAD_HOST_IP_${label}`]: hostIp,
    [`NOMAD_HOST_PORT_${label}`]: String(value),
    [`NOMAD_HOST_ADDR_${label}`]: host,
    [`NOMAD_ALLOC_IP_${label}`]: allocIp,
    [`NOMAD_ALLOC_PORT_${label}`]: String(inside),
    [`NOMAD_ALLOC_ADDR_${label}`]: socketAddress(allocIp, inside),
    ...(network && { [`NOMAD_ALLOC_INTERFACE_${label}`]: network.interfaceName || "lo" }),
  };
}

/**
 * The variables for networks that belong to single tasks. Such networks are deprecated in jobs, but allocations may
 * still have them.
 */
function otherTasksVariables(allocation: Allocation): Env {
  const env: Env = {};
  for (const [task, granted] of Object.entries(allocation.allocatedResources?.tasks ?? {})) {
    for (const { label, value, hostIp } of (granted.networks ?? []).flatMap(portsOf)) {
      const suffix = sanitized(`${task}_${label}`);
      env[`NOMAD_IP_${suffix}`] = hostIp;
      env[`NOMAD_PORT_${suffix}`] = String(value);
      env[`NOMAD_ADDR_${suffix}`] = socketAddress(hostIp, value);
    }
  }
  return env;
}

/**
 * The variables for the metadata of the job, the group and the task. The task takes precedence over the group, and the
 * group over the job. Each key appears as it was written and in capitals.
 */
function metaLayers({ job, group, task }: TaskContext): Env[] {
  const optional = job.parameterizedJob?.metaOptional;
  return [
    sharedLayer(optional, () => metaVariables((optional ?? []).map((key) => [key, ""]))),
    ...[job, group, task].map(({ meta }) => sharedLayer(meta, () => metaVariables(Object.entries(meta ?? {})))),
  ];
}

function metaVariables(entries: readonly (readonly [string, string])[]): Env {
  const env: Env = {};
  for (const [key, value] of entries) {
    env[`NOMAD_META_${sanitized(key).toUpperCase()}`] = value;
    env[`NOMAD_META_${sanitized(key)}`] = value;
  }
  return env;
}

function sanitized(key: string): string {
  return key.replaceAll(/[^A-Za-z0-9_]/g, "_");
}

function socketAddress(ip: string, port: number): string {
  return ip.includes(":") ? `[${ip}]:${port}` : `${ip}:${port}`;
}
