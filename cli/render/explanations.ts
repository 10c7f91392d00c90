import { shortId } from "#core/base";
import type { GroupExplanation, JobExplanation, JobWait, NodeExplanation } from "#core/model";
import { columns } from "./columns.ts";
import { ago, timestamp } from "./times.ts";

/**
 * The maximum number of nodes that are shown for a group. The nodes that come closest to fitting are chosen, and the
 * others are only counted.
 */
const NODES_SHOWN = 5;

/**
 * Explains why a job is not fully running. If the user asked about a single node, all obstacles on that node are
 * listed.
 */
export function explanationText(
  { summary, waits, groups, omittedGroups }: JobExplanation,
  isOneNode: boolean,
  nowMs: number,
): string {
  const parts = [summary];
  for (const wait of waits ?? []) parts.push(waitText(wait, summary, nowMs));
  for (const group of groups ?? []) parts.push("", isOneNode ? nodeText(group) : obstaclesText(group));
  if (omittedGroups > 0) parts.push("", `${omittedGroups} more task groups have no place. Name one to see why.`);
  return parts.join("\n");
}

function waitText({ message, remedy, untilMs }: JobWait, summary: string, nowMs: number): string {
  const until = untilMs === null ? [] : [`  Until ${timestamp(untilMs)} (${ago(untilMs, nowMs)})`];
  return [...(message === summary ? [] : [`* ${message}`]), `  ${remedy}`, ...until].join("\n");
}

/** Lists every obstacle of the only node that was asked for. */
function nodeText({ group, nodes }: GroupExplanation): string {
  const node = nodes?.[0];
  if (!node) return `Task Group ${JSON.stringify(group)}\nThe node was removed.`;
  const obstacles = node.obstacles ?? [];
  const title = `Task Group ${JSON.stringify(group)} on Node ${nodeName(node)}`;
  if (obstacles.length === 0) return `${title}\n* The node could take another allocation now.`;
  return [title, ...obstacles.map(({ message, remedy }) => `* ${message}\n  ${remedy}`)].join("\n");
}

/** Lists the nodes that come closest to fitting an allocation of the group, each with its first obstacle. */
export function obstaclesText({ group, unplaced, examined, nodes, obstacles }: GroupExplanation): string {
  const missing = unplaced === 0 ? "" : ` (${unplaced} without a place)`;
  const title = `Task Group ${JSON.stringify(group)}${missing}`;
  if (examined === 0) return `${title}\n* The region has no further nodes.`;
  const shown = (nodes ?? []).slice(0, NODES_SHOWN).map(closeNodeText);
  if (examined <= shown.length) return [title, ...shown].join("\n");
  const rows = (obstacles ?? []).map((each) => [each.nodes, each.nodeClass, each.message]);
  const table = columns([["Nodes", "Class", "First Obstacle"], ...rows]);
  return [title, ...shown, "", `All ${examined} Nodes`, table].join("\n");
}

function closeNodeText(node: NodeExplanation): string {
  const [first, ...others] = node.obstacles ?? [];
  if (!first) return `* ${nodeName(node)}: has room now`;
  const more = others.length === 0 ? "" : ` (and ${others.length} more obstacle${others.length === 1 ? "" : "s"})`;
  return `* ${nodeName(node)}: ${first.message}${more}\n  ${first.remedy}`;
}

function nodeName({ nodeId, nodeName: name }: NodeExplanation): string {
  return `${shortId(nodeId)} (${name})`;
}
