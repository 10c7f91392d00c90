import { err, ok, type Result } from "#core/base";
import { type CSIControllerInfo, hasEnded } from "#core/model";
import { type CsiAnswer, CsiCall } from "#core/rpc";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import type { CsiPorts } from "./ports.ts";

export interface Controller {
  readonly nodeId: string;
  readonly info: CSIControllerInfo;
}

export type Call = Partial<CsiCall> & Pick<CsiCall, "operation" | "volume">;

const abilities: ReadonlyMap<CsiCall["operation"], readonly [keyof CSIControllerInfo, string]> = new Map([
  ["create", ["supportsCreateDelete", "creating volumes"]],
  ["delete", ["supportsCreateDelete", "deleting volumes"]],
  ["expand", ["supportsExpand", "expanding volumes"]],
  ["list", ["supportsListVolumes", "listing volumes"]],
  ["create-snapshot", ["supportsCreateDeleteSnapshot", "snapshots"]],
  ["delete-snapshot", ["supportsCreateDeleteSnapshot", "snapshots"]],
  ["list-snapshots", ["supportsListSnapshots", "listing snapshots"]],
]);

export function healthyControllers({ allocations, csi }: Store, pluginId: string): Controller[] {
  // A node could go on reporting a controller whose allocation has ended, and would get the secrets of all its volumes.
  const isOver = (slot: number | undefined): boolean => slot !== undefined && hasEnded(allocations.clientAt(slot));
  const reported = [...(csi.plugins.rows.get(pluginId)?.controller.healthy.values() ?? [])];
  return reported.flatMap(([nodeId, { allocId, controllerInfo: info }]) =>
    info && !isOver(allocations.slotOf(allocId)) ? { nodeId, info } : [],
  );
}

/**
 * Chooses a healthy controller. Every leader chooses the same one while that works, so that its node can keep the calls
 * of an old and a new leader in order.
 */
export function findController(
  { store, isConnected }: CsiPorts,
  pluginId: string,
  operation: CsiCall["operation"],
): Result<Controller> {
  for (const { nodeId, info } of healthyControllers(store(), pluginId)) {
    if (!isConnected(nodeId)) continue;
    const ability = abilities.get(operation);
    if (!ability || info[ability[0]]) return ok({ nodeId, info });
    return err("invalid", `plugin ${pluginId} does not support ${ability[1]}`, {
      hint: "use the tools of the storage provider instead",
    });
  }
  return err("no_path", `plugin ${pluginId} has no healthy controller`, {
    hint: `\`drover plugin status ${pluginId}\` shows its instances`,
  });
}

export async function callController(ports: CsiPorts, call: Call): Promise<Result<CsiAnswer>> {
  const controller = findController(ports, call.volume.pluginId, call.operation);
  return controller.ok ? ports.askNode(controller.value.nodeId, empty(CsiCall, call)) : controller;
}

export function unknownPlugin(message = "no such plugin"): Result<never> {
  return err("invalid", message, { hint: "`drover plugin status` lists the plugins" });
}
