import { join } from "node:path";
import { ok, type Result, shortId } from "#core/base";
import { type AllocNetworkStatus, type DNSConfig, isOwnNetwork, NetworkResource, Task } from "#core/model";
import { events } from "#core/runner";
import { empty } from "#core/schema";
import { writeInside } from "#client/confined";
import {
  Attachment,
  checkHostname,
  formatArgs,
  hostsText,
  type NetworkPlan,
  namespacePath,
  nodeDns,
  resolvText,
} from "#client/network";
import { interpolateDeep, taskPorts } from "#client/task";
import { sleep } from "#client/waiting";
import type { AllocEnvironment, GroupInJob } from "../contract.ts";
import { scopeOf } from "../launch.ts";
import type { Additions, AllocContext, AllocHook, HookMemory } from "./contract.ts";

const PORT_CHECK_INTERVAL_MS = 250;
const PORT_WAIT_MAX_MS = 60_000;

/**
 * Waits until no port of the allocation is mapped to another one. The servers give a port away as soon as its holder is
 * told to stop, but the mapping takes all traffic until the last task has ended, which a poststop task can put off.
 */
export const releasedPorts: AllocHook = {
  name: "released-ports",
  repeats: "every-start",
  isNeeded: (of, environment) => portObstacleOf(of, environment) !== undefined,
  async run(context) {
    const { environment, signal } = context;
    for (let waitedMs = 0; ; waitedMs += PORT_CHECK_INTERVAL_MS) {
      const obstacle = portObstacleOf(context, environment);
      if (obstacle === undefined) return ok({});
      if (signal.aborted || waitedMs >= PORT_WAIT_MAX_MS)
        return {
          ok: false,
          failure: { message: `${obstacle}; end its tasks, or choose another port`, recoverable: true },
        };
      if (waitedMs === 0) context.emit(events.setup(`Waiting, because ${obstacle}`));
      await sleep(environment.timers, PORT_CHECK_INTERVAL_MS, signal);
    }
  },
};

function portObstacleOf(of: GroupInJob, { networks }: AllocEnvironment): string | undefined {
  const { id, desiredStatus } = of.allocation;
  // The poststop tasks of an allocation must not wait for the successor that has been given its ports.
  const needsPorts = isOwnNetwork(networkOf(of)) ? networks.statusOf(id) === undefined : desiredStatus === "run";
  const rival = needsPorts ? networks.rivalOf(id, taskPorts(of.allocation, "")) : undefined;
  return rival && `port ${rival.port} is still mapped to allocation ${shortId(rival.allocId)}`;
}

/** Creates the network namespace that the tasks of a group share. */
export const groupNetwork: AllocHook<NetworkPlan> = {
  name: "network",
  repeats: "after-reboot",
  isNeeded: (of) => isOwnNetwork(networkOf(of)),
  async run(context, memory) {
    const created = await createNetwork(context, memory);
    if (created.ok) return created;
    const { code, message } = created.failure;
    const text = `cannot set up the network ${JSON.stringify(networkOf(context).mode)}: ${message}`;
    return { ok: false, failure: { message: text, recoverable: code !== "invalid" } };
  },
  isIntact: (plan) => Attachment.of(plan).isIntact,
  undo: (plan, { environment, logger }) =>
    environment?.networks.remove(plan) ?? Attachment.of(plan).remove(undefined, logger),
};

/** Applies the `dns` block of a group that uses the network of its node. */
export const hostDns: AllocHook = {
  name: "host-dns",
  repeats: "after-reboot",
  isNeeded: (of) => !isOwnNetwork(networkOf(of)) && networkOf(of).dns !== null,
  run(context) {
    const written = writeResolv(context, [interpolated(context).dns, ...nodeDns(false)]);
    return written.ok ? ok({ resolvFile: written.value }) : written;
  },
};

function networkOf({ group }: GroupInJob): NetworkResource {
  return group.networks?.[0] ?? empty(NetworkResource);
}

function interpolated(context: AllocContext): Pick<NetworkResource, "hostname" | "dns" | "cni"> {
  const { hostname, dns, cni } = networkOf(context);
  const scope = scopeOf({ ...context, task: empty(Task) }, context.environment);
  return interpolateDeep({ hostname, dns, cni }, scope) as NetworkResource;
}

async function createNetwork(context: AllocContext, memory: HookMemory<NetworkPlan>): Promise<Result<Additions>> {
  const plan = planOf(context);
  if (!plan.ok) return plan;
  const saved = memory.save(plan.value);
  if (!saved.ok) return saved;
  const status = await context.environment.networks.create(plan.value, context.signal);
  return status.ok ? additionsOf(context, status.value) : status;
}

function planOf(context: AllocContext): Result<NetworkPlan> {
  const { allocation, group, environment } = context;
  const { hostname, cni } = interpolated(context);
  const checked = checkHostname(hostname);
  if (!checked.ok) return checked;
  const args = formatArgs(cni?.args ?? {}, {
    NOMAD_REGION: environment.region,
    NOMAD_NAMESPACE: allocation.namespace,
    NOMAD_JOB_ID: allocation.jobId,
    NOMAD_GROUP_NAME: group.name,
    NOMAD_ALLOC_ID: allocation.id,
  });
  if (!args.ok) return args;
  return environment.networks.plan({
    allocId: allocation.id,
    mode: networkOf(context).mode,
    hostname,
    driver: group.tasks?.find(({ driver }) => environment.drivers.get(driver)?.groupNetwork)?.driver ?? "",
    args: args.value,
    ports: taskPorts(allocation, ""),
  });
}

function additionsOf(context: AllocContext, status: AllocNetworkStatus): Result<Additions> {
  const { hostname, dns } = interpolated(context);
  const resolv = writeResolv(context, [dns, status.dns, ...nodeDns(true)]);
  if (!resolv.ok) return resolv;
  const hosts = writeBesideTasks(context, ".hosts", hostsText(hostname, status));
  if (!hosts.ok) return hosts;
  const files = { hostsFile: hosts.value, resolvFile: resolv.value };
  return ok({
    network: { namespacePath: namespacePath(context.allocation.id), hostname, address: status.address, ...files },
  });
}

function writeResolv(context: AllocContext, sources: readonly (DNSConfig | null)[]): Result<string> {
  const text = resolvText(sources);
  return text.ok ? writeBesideTasks(context, ".resolv.conf", text.value) : text;
}

/**
 * Writes a file to the root folder of the allocation. Drivers mount the file with root privileges, so tasks must not be
 * able to replace it. Only this folder guarantees that.
 */
function writeBesideTasks({ places }: AllocContext, name: string, text: string): Result<string> {
  const written = writeInside(places.root, name, text, { mode: 0o644, uid: undefined, gid: undefined });
  return written.ok ? ok(join(places.root, name)) : written;
}
