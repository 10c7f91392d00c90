import { shortId } from "#core/base";
import { ENVOY_DRIVER, type Node, type NodeObstacle } from "#core/model";
import { ANY_ENVOY, constraintText, type Obstacle, type Shortage } from "#core/scheduler";
import { busyDeviceTitle, describeBusyDevice, missingDeviceMessage, missingDeviceRemedy } from "./device-texts.ts";
import { holderName, holderRemedy, portHolder, roomRemedy } from "./holders.ts";
import { networkMessage, networkRemedy } from "./network-texts.ts";
import { clipped, type Place } from "./situation.ts";
import { describeBusyVolume, describeVolumeFault, volumeTitle } from "./volume-texts.ts";

const resources = {
  cores: { unit: "", noun: "processor cores", setting: "cores" },
  cpu: { unit: " MHz", noun: "CPU", setting: "cpu" },
  memory: { unit: " MiB", noun: "memory", setting: "memory" },
  disk: { unit: " MiB", noun: "disk", setting: "ephemeral_disk.size" },
} as const;

/**
 * Describes an obstacle without the details of a single node, so that nodes with the same obstacle can be counted
 * together.
 */
export function commonText(place: Pick<Place, "job" | "node">, obstacle: Obstacle): string {
  switch (obstacle.kind) {
    case "cores":
    case "cpu":
    case "memory":
    case "disk": {
      const [lack, verb] =
        obstacle.kind === "cores"
          ? ["too few processor cores", "are"]
          : [`too little ${resources[obstacle.kind].noun}`, "is"];
      return isTooSmall(obstacle) ? `the node is too small: ${lack}` : `${lack} ${verb} free`;
    }
    case "constraint":
      return clipped(`constraint ${constraintText(obstacle.constraint)}`);
    case "port":
      return `port ${obstacle.port} is taken`;
    case "distinct-property":
      return clipped(obstacle.text);
    default:
      return messageOf(place, obstacle);
  }
}

/** Says what the obstacle is on this node, and names the smallest change that removes it. */
export function describeObstacle(place: Place, obstacle: Obstacle): NodeObstacle {
  const { kind } = obstacle;
  if (kind === "port") return { kind, ...describePort(place, obstacle.port) };
  if (kind === "volume") return { kind, ...describeVolumeFault(place, obstacle.fault) };
  if (kind === "busy-volume") return { kind, ...describeBusyVolume(place, obstacle.use) };
  if (kind === "busy-device") return { kind, ...describeBusyDevice(place, obstacle) };
  return { kind, message: messageOf(place, obstacle), remedy: remedyOf(place, obstacle) };
}

function messageOf({ job, node }: Pick<Place, "job" | "node">, obstacle: Obstacle): string {
  switch (obstacle.kind) {
    case "present":
      return "the group already runs here";
    case "status":
      return `the node is ${node.status}`;
    case "draining":
      return "the node is draining";
    case "ineligible":
      return "the node is not eligible";
    case "pool":
      return `node pool ${node.nodePool} is not the job's node pool ${job.nodePool}`;
    case "datacenter":
      return `datacenter ${node.datacenter} is not in the job's datacenters [${clipped((job.datacenters ?? []).join(", "))}]`;
    case "constraint": {
      const { constraint, actual } = obstacle;
      const found = actual === undefined ? `no ${constraint.lTarget}` : JSON.stringify(actual);
      return `${clipped(`constraint ${constraintText(constraint)}`)}: this node has ${clipped(found)}`;
    }
    case "device":
      return missingDeviceMessage(obstacle);
    case "busy-device":
      return busyDeviceTitle(obstacle);
    case "driver":
      return driverMessage(node, obstacle.driver);
    case "network-mode":
    case "host-network":
      return networkMessage(obstacle);
    case "volume":
      return describeVolumeFault({ job }, obstacle.fault).message;
    case "busy-volume":
      return `${volumeTitle(obstacle.use)} ${obstacle.use.csi ? "is already claimed" : "already has a writer"}`;
    case "volume-limit":
      return clipped(`the node has as many volumes as CSI plugin ${obstacle.pluginId} allows`);
    case "distinct-hosts":
      return "distinct_hosts: the job already runs here";
    case "distinct-property":
      return clipped(obstacle.text);
    case "port":
      return `port ${obstacle.port} is taken`;
    case "dynamic-ports":
      return "no port is free in the range of dynamic ports";
    default:
      return shortageMessage(obstacle);
  }
}

function driverMessage(node: Node, name: string): string {
  if (name === ANY_ENVOY)
    return `the node cannot run a proxy: ${driverMessage(node, ENVOY_DRIVER)}; ${driverMessage(node, "docker")}`;
  const { drivers } = node;
  const info = drivers && Object.hasOwn(drivers, name) ? drivers[name] : undefined;
  const reason = info?.healthDescription ? `: ${clipped(info.healthDescription)}` : "";
  return `driver ${name} ${info?.detected ? "does not work" : "is missing"}${reason}`;
}

export function isTooSmall({ needed, total }: Shortage): boolean {
  return needed > total;
}

function shortageMessage(shortage: Shortage): string {
  const { unit, noun } = resources[shortage.kind];
  const amount = (value: number): string => `${Math.ceil(value)}${unit}`;
  if (!isTooSmall(shortage)) return `needs ${amount(shortage.missing)} more ${noun}`;
  return `needs ${amount(shortage.needed)}${unit && " of"} ${noun}, but the node has only ${amount(shortage.total)}`;
}

function remedyOf(
  place: Place,
  obstacle: Exclude<Obstacle, { kind: "volume" | "busy-volume" | "busy-device" }>,
): string {
  const { job, node } = place;
  const id = shortId(node.id);
  switch (obstacle.kind) {
    case "present":
      return "nothing is missing";
    case "status":
      return node.status === "initializing" ? "it is ready after its first heartbeat" : "start its agent again";
    case "draining":
      return `\`drover node drain -disable ${id}\` ends the drain`;
    case "ineligible":
      return `\`drover node eligibility -enable ${id}\``;
    case "pool":
      return `set \`node_pool = ${JSON.stringify(node.nodePool)}\` in the job`;
    case "datacenter":
      return `add ${JSON.stringify(node.datacenter)} to \`datacenters\` in the job`;
    case "constraint":
      return constraintRemedy(obstacle, id);
    case "device":
      return missingDeviceRemedy(obstacle, id);
    case "driver":
      if (obstacle.driver === ANY_ENVOY) return "install Envoy or Docker on the node";
      return `install or enable the driver on the node, or use one that \`drover node status -verbose ${id}\` lists`;
    case "network-mode":
    case "host-network":
      return networkRemedy(obstacle);
    case "distinct-hosts":
    case "distinct-property":
      return `add a node, or remove the constraint from job ${job.id}`;
    case "port":
    case "volume-limit":
    case "dynamic-ports":
      return "free when other allocations on the node end";
    default:
      return isTooSmall(obstacle) ? sizeRemedy(obstacle.kind) : roomRemedy(place, obstacle);
  }
}

function sizeRemedy(kind: keyof typeof resources): string {
  const freeing = kind === "disk" ? "free up space on the node's disk, " : "";
  return `${freeing}ask for less \`${resources[kind].setting}\`, or add a larger node`;
}

function constraintRemedy({ constraint, actual }: Extract<Obstacle, { kind: "constraint" }>, nodeId: string): string {
  if (constraint.lTarget.startsWith("${meta."))
    return "change the constraint, or `meta` in the configuration of the node's agent";
  if (/^\$\{attr\.consul\.(?:[\w-]+\.)?grpc\}$/.test(constraint.lTarget))
    return "run Consul on the node with `ports { grpc = 8502 }`, which marks its agent as part of the mesh";
  // The servers add the constraints on the Consul and Vault versions themselves. The author of the job cannot change
  // them, so they need a different remedy.
  const dependency = /^\$\{attr\.(consul|vault)\.(?:[\w-]+\.)?version\}$/.exec(constraint.lTarget)?.[1];
  if (dependency === undefined || actual !== undefined) return "change the constraint";
  const remedy =
    dependency === "consul"
      ? "start Consul on the node and check the agent's `consul` block, or set `provider = \"nomad\"` in the job's services"
      : "set `enabled = true` and `address` in the `vault` block of the node's agent";
  return `${remedy}; \`drover node status ${nodeId}\` shows the errors of configured clusters`;
}

function describePort(place: Place, port: number): Omit<NodeObstacle, "kind"> {
  const holder = portHolder(place, port);
  if (!holder) {
    const message = `port ${port} is reserved in the configuration of the node`;
    return { message, remedy: "use another port, or one without `static`" };
  }
  const { job } = holder;
  const message = `port ${port} is taken by ${holderName(place, holder)}`;
  const isOwn = job.id === place.job.id && job.namespace === place.job.namespace;
  return { message, remedy: isOwn ? "use a port without `static`, or add a node" : holderRemedy(place, holder) };
}
