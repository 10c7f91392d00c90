import { shortId } from "#core/base";
import type { NodeObstacle } from "#core/model";
import { type BusyDevice, constraintText, type MissingDevice } from "#core/scheduler";
import { deviceHolders, holderName, holderRemedy } from "./holders.ts";
import { clipped, type Place } from "./situation.ts";

const HOLDERS_MAX = 3;

export function missingDeviceMessage({ device, needed, total, unmet }: MissingDevice): string {
  if (unmet) {
    const { model, constraint, actual } = unmet;
    const found = actual === undefined ? `no ${constraint.lTarget}` : JSON.stringify(actual);
    return `${clipped(`device constraint ${constraintText(constraint)}`)}: ${clipped(`${model} has ${found}`)}`;
  }
  if (total === 0) return clipped(`the node has no device ${device}`);
  return `needs ${needed} of device ${clipped(device)}, but the node has only ${total} of one model`;
}

export function missingDeviceRemedy({ total, unmet }: MissingDevice, nodeId: string): string {
  const command = `\`drover node status -verbose ${nodeId}\``;
  if (unmet) return `change the constraint; ${command} lists the attributes of the node's devices`;
  if (total > 0) return "lower `count` in the device block, or add a node with more devices";
  return `put the device's plugin into the node's \`plugin_dir\`, or ask for a device that ${command} lists`;
}

export function busyDeviceTitle({ device }: BusyDevice): string {
  return `too few instances of device ${clipped(device)} are free`;
}

/** Says who holds the instances that a group needs, and which of them are unhealthy. */
export function describeBusyDevice(place: Place, busy: BusyDevice): Omit<NodeObstacle, "kind"> {
  const { job, node } = place;
  const holders = deviceHolders(place, busy.taken);
  const names = [...new Set(holders.map((holder) => holderName(place, holder)))];
  const others = names.length > HOLDERS_MAX ? ` and ${names.length - HOLDERS_MAX} more` : "";
  const held = holders.reduce((sum, { amount }) => sum + amount, 0);
  const [broken] = busy.unhealthy;
  const health = broken && clipped([broken.device.id, broken.device.healthDescription].filter(Boolean).join(": "));
  const facts = [
    held > 0 && `${held} held by ${names.slice(0, HOLDERS_MAX).join(", ")}${others}`,
    busy.taken.length > held && `${busy.taken.length - held} about to be given to this job`,
    broken && `${busy.unhealthy.length} unhealthy (${health})`,
  ].filter(Boolean);
  const message = `${busyDeviceTitle(busy)}: ${facts.join("; ") || "other device blocks of the group need them"}`;
  const other = holders.find((holder) => holder.job.id !== job.id || holder.job.namespace !== job.namespace);
  if (other) return { message, remedy: holderRemedy(place, other) };
  const repair = `repair the device; \`drover node status ${shortId(node.id)}\` shows its health`;
  return { message, remedy: broken ? repair : "add a node with such devices, or ask for fewer" };
}
