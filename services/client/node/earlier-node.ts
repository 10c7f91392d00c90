import type { Allocation } from "#core/model";
import type { AllocEnvironment, AllocRunner } from "#client/alloc";

/** Adds the id of the node, which the servers leave out. */
export function onThisNode(allocation: Allocation, { node }: AllocEnvironment): Allocation {
  return { ...allocation, nodeId: node().id };
}

/** Whether an allocation was placed on the node that this machine was before it lost its identity. */
export function isOfEarlierNode({ allocation: { nodeId } }: AllocRunner, { node }: AllocEnvironment): boolean {
  return nodeId !== "" && nodeId !== node().id;
}

/** Stops the allocations of an earlier node. The servers replace them, and have no way to tell this node. */
export function stopEarlierNode(runners: Iterable<AllocRunner>, environment: AllocEnvironment): void {
  for (const runner of runners) {
    if (runner.isDone || !isOfEarlierNode(runner, environment)) continue;
    const { id: allocId, name, nodeId } = runner.allocation;
    environment.logger.log("warn", `${name} stops, because this machine is no longer the node ${nodeId}`, { allocId });
    runner.giveUp();
  }
}
