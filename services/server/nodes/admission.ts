import { err, isUuid, ok, type Result } from "#core/base";
import { type Node, nodeDeviceLimits, nodeEligibilities } from "#core/model";

/**
 * The maximum length of a node's name, datacenter, class and pool. These become part of evaluations. With a longer one,
 * the evaluation of any job could exceed the size of a log entry, and the job would never be scheduled.
 */
const NAME_LENGTH_MAX = 512;
const names = [
  ["Datacenter", "datacenter"],
  ["NodeClass", "nodeClass"],
  ["NodePool", "nodePool"],
] as const;

/** Refuses a registration with invalid fields. Anybody who can reach the RPC port can send one. */
export function admitNode(node: Node): Result<void> {
  if (!isUuid(node.id)) return refuse("ID", `${JSON.stringify(node.id)} is not a UUID`);
  if (node.secretId.reveal("authenticate") === "") return refuse("SecretID", "it is empty");
  if (node.name === "" || node.name.length > NAME_LENGTH_MAX)
    return refuse("Name", `it must have 1 to ${NAME_LENGTH_MAX} characters`);
  for (const [field, name] of names)
    if (node[name].length > NAME_LENGTH_MAX) return refuse(field, `it must have at most ${NAME_LENGTH_MAX} characters`);
  if (!nodeEligibilities.includes(node.schedulingEligibility))
    return refuse("SchedulingEligibility", `it must be one of ${nodeEligibilities.join(", ")}`);
  const models = node.nodeResources?.devices ?? [];
  const instances = models.reduce((sum, model) => sum + (model.instances?.length ?? 0), 0);
  if (models.length > nodeDeviceLimits.models || instances > nodeDeviceLimits.instances)
    return refuse(
      "NodeResources.Devices",
      `it must have at most ${nodeDeviceLimits.models} models and ${nodeDeviceLimits.instances} instances`,
    );
  return ok(undefined);
}

function refuse(field: string, reason: string): Result<never> {
  return err("bad_request", `the node cannot be registered: ${field}: ${reason}`, { field });
}
