import { Heap } from "#core/base";
import { type GroupExplanation, type Job, type NodeExplanation, type ObstacleCount, type TaskGroup } from "#core/model";
import type { Obstacle } from "#core/scheduler";
import type { Store } from "#core/store";
import { commonText, describeObstacle, isTooSmall } from "./obstacle-texts.ts";
import type { Place } from "./situation.ts";

/** An answer lists at most this many distinct kinds of obstacles. */
const KINDS_MAX = 100;
const NODES_PER_STEP = 20;

/**
 * The weight of each kind of obstacle. Nodes are ranked by the sum of their weights, and an obstacle weighs more if it
 * is harder to remove. A resource shortage weighs up to 1, in proportion to the amount that is missing.
 */
const weights: Readonly<Record<Exclude<Obstacle["kind"], "cores" | "cpu" | "memory" | "disk">, number>> = {
  present: 0,
  port: 1,
  "dynamic-ports": 1,
  "busy-volume": 1,
  "volume-limit": 1,
  "busy-device": 1,
  ineligible: 1.5,
  draining: 2,
  "distinct-hosts": 2,
  "distinct-property": 2,
  datacenter: 4,
  pool: 4,
  constraint: 4,
  driver: 4,
  device: 4,
  "network-mode": 4,
  "host-network": 4,
  volume: 4,
  status: 8,
};
/** The weight if a node would have too little of a resource even if it were empty. */
const TOO_SMALL = 6;

interface Examined {
  readonly slot: number;
  readonly distance: number;
  readonly obstacles: readonly Obstacle[];
}

export interface NodeSearch {
  readonly store: Store;
  readonly job: Job;
  readonly group: TaskGroup;
  /** Lists the obstacles of a node. */
  readonly obstaclesOf: (slot: number) => readonly Obstacle[];
  /** The slot of the only node to explain, or undefined for all nodes. */
  readonly node: number | undefined;
  /** The maximum number of nodes to describe. The others are only counted. */
  readonly nodesMax: number;
}

/**
 * Examines the nodes in small steps, counts their obstacles, and describes the nodes that come closest to accepting an
 * allocation.
 */
export function* explainNodes(search: NodeSearch, unplaced: number): Generator<undefined, GroupExplanation, undefined> {
  const { store, group, node: wanted } = search;
  const worstFirst = (one: Examined, other: Examined): boolean => one.distance > other.distance;
  const best = new Heap<Examined>(worstFirst);
  const counts = new Map<string, ObstacleCount>();
  let examined = 0;
  const [begin, end] = wanted === undefined ? [0, store.nodes.slotEnd] : [wanted, wanted + 1];
  for (let slot = begin; slot < end; slot++) {
    if (slot % NODES_PER_STEP === 0) yield;
    if (!store.nodes.at(slot)) continue;
    const obstacles = search.obstaclesOf(slot);
    if (wanted === undefined && obstacles[0]?.kind === "present") continue;
    examined++;
    count(counts, search, slot, obstacles[0]);
    best.push({ slot, obstacles, distance: obstacles.reduce((sum, each) => sum + weightOf(each), 0) });
    if (best.size > search.nodesMax) best.pop();
  }
  const nodes: NodeExplanation[] = [];
  for (let next = best.pop(); next !== undefined; next = best.pop()) {
    yield;
    nodes.push(...describeNode(search, next));
  }
  const obstacles = [...counts.values()].toSorted((one, other) => other.nodes - one.nodes);
  return { group: group.name, unplaced, examined, obstacles, nodes: nodes.reverse() };
}

function weightOf(obstacle: Obstacle): number {
  if (!("missing" in obstacle)) return weights[obstacle.kind];
  return isTooSmall(obstacle) ? TOO_SMALL : obstacle.missing / obstacle.needed;
}

function count(
  counts: Map<string, ObstacleCount>,
  { store, job }: NodeSearch,
  slot: number,
  first: Obstacle | undefined,
): void {
  const node = store.nodes.at(slot);
  if (!node || !first) return;
  let { nodeClass } = node;
  let [kind, message]: [string, string] = [first.kind, commonText({ job, node }, first)];
  let key = `${nodeClass}\0${message}`;
  if (!counts.has(key) && counts.size >= KINDS_MAX) {
    [nodeClass, kind, message, key] = ["", "other", "other obstacles", ""];
  }
  const nodes = (counts.get(key)?.nodes ?? 0) + 1;
  counts.set(key, { nodes, nodeClass, kind, message });
}

/** Describes the obstacles of a node. The list is empty if the node has been removed since it was examined. */
function describeNode({ store, job, group }: NodeSearch, { slot, obstacles }: Examined): NodeExplanation[] {
  const node = store.nodes.at(slot);
  if (!node) return [];
  const place: Place = { store, job, group, slot, node };
  const described = obstacles.map((obstacle) => describeObstacle(place, obstacle));
  return [{ nodeId: node.id, nodeName: node.name, nodeClass: node.nodeClass, obstacles: described }];
}
