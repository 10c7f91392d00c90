import type { DriverInfo, Node } from "#core/model";

/** Whether a node reports anything new about itself. */
export function isDifferent(known: Node, next: Node): boolean {
  return describe(known) !== describe(next) || known.status !== next.status;
}

function describe(node: Node): string {
  const { name, datacenter, nodeClass, nodePool, attributes, meta, hostVolumes, httpAddr } = node;
  const { nodeResources, reservedResources, links } = node;
  const drivers = driverFacts(
    node,
    ({ detected, healthy, healthDescription, attributes: attributesOfDriver, taskSchema }) => [
      detected,
      healthy,
      healthDescription,
      attributesOfDriver,
      taskSchema,
    ],
  );
  const identity = [name, datacenter, nodeClass, nodePool, attributes, meta, drivers, hostVolumes, httpAddr];
  return JSON.stringify([
    ...identity,
    nodeResources,
    reservedResources,
    links,
    node.gcVolumesOnNodeGc,
    csiFacts(node.csiControllerPlugins),
    csiFacts(node.csiNodePlugins),
  ]);
}

/**
 * Whether the change of a node may affect jobs, so that they must be scheduled again. Facts that matter only to the
 * node itself, such as its free disk space, do not count.
 */
export function hasChangedForScheduling(known: Node, next: Node): boolean {
  return schedulingFacts(known) !== schedulingFacts(next);
}

function schedulingFacts(node: Node): string {
  const { name, datacenter, nodeClass, nodePool, computedClass, hostVolumes, nodeResources } = node;
  const { cpu, memory, devices } = nodeResources ?? {};
  const drivers = driverFacts(node, ({ detected, healthy }) => [detected, healthy]);
  const identity = [name, datacenter, nodeClass, nodePool, computedClass];
  return JSON.stringify([...identity, drivers, hostVolumes, csiFacts(node.csiNodePlugins), cpu, memory, devices]);
}

function driverFacts({ drivers }: Node, facts: (info: DriverInfo) => unknown[]): unknown[] {
  return Object.entries(drivers ?? {}).map(([driver, info]) => [driver, ...facts(info)]);
}

function csiFacts(plugins: Node["csiNodePlugins"]): unknown[] {
  return Object.values(plugins ?? {}).map((info) => ({ ...info, updateTimeMs: 0 }));
}
