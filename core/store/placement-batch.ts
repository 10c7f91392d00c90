import { UUID_BYTES, uuidFromBytes } from "#core/base";
import { AllocationPlacement, AllocMetric, type NodeScoreMeta } from "#core/model";
import { bool, bytes, int, ref, struct, text, type DraftFields, type InferFields, type Struct } from "#core/schema";
import { ByteReader, type ByteWriter, readBinary, writeBinary } from "#core/wire";
import type { UuidWords } from "./uuid-index.ts";

const placementBatchFields = {
  group: text(1),
  /** The reasons for choosing the nodes, without the scores. The whole batch shares them. */
  metric: ref(2, () => AllocMetric, { nullable: true }),
  /** The ids of the nodes that the rows refer to, 16 bytes each. */
  nodes: bytes(3),
  count: int(4),
  /** One `PlacementRow` for each new allocation. */
  rows: bytes(5),
  /** Whether the allocations are canaries, which run beside the previous version until somebody promotes them. */
  isCanary: bool(6),
};
/** New allocations of one task group. The scheduler, the log and the store all use them in this form. */
export interface PlacementBatch extends InferFields<typeof placementBatchFields> {}
export const PlacementBatch: Struct<PlacementBatch, DraftFields<typeof placementBatchFields>> = struct(
  "PlacementBatch",
  placementBatchFields,
);

/** A new allocation in a batch. */
export interface PlacementRow {
  readonly id: UuidWords;
  /** The position of its node in `PlacementBatch.nodes`. */
  readonly node: number;
  readonly nameIndex: number;
  /** The data that belongs only to this allocation: the best nodes for it, followed by its `AllocationPlacement`. */
  readonly own: Uint8Array;
}

/** A new allocation as the scheduler describes it, with the slots of its nodes. */
export interface PlacedNode {
  readonly node: number;
  readonly nameIndex: number;
  readonly scores: readonly NodeScores[];
  readonly placement: AllocationPlacement | null;
}

/** Appends a row to a batch. `positionOf` returns the position of a node in `PlacementBatch.nodes`. */
export function writePlacementRow(
  writer: ByteWriter,
  id: Uint8Array,
  { node, nameIndex, scores, placement }: PlacedNode,
  positionOf: (node: number) => number,
): void {
  writer.raw(id);
  writer.uint(positionOf(node));
  writer.uint(nameIndex);
  writer.nested((own) => {
    own.nested(() => {
      for (const each of scores) writeScores(own, positionOf(each.node), each.scores);
    });
    if (placement) writeBinary(own, AllocationPlacement, placement);
  });
}

/** Reads the rows of a batch. Each row is valid until the next one is read. */
export function* placementRows(batch: PlacementBatch): Generator<PlacementRow> {
  const reader = new ByteReader(batch.rows);
  for (let left = batch.count; left > 0; left--) {
    const id: UuidWords = [reader.uint32(), reader.uint32(), reader.uint32(), reader.uint32()];
    yield { id, node: reader.uint(), nameIndex: reader.uint(), own: reader.bytes() };
  }
}

/**
 * The names of the scores of a placement. API responses always list the first four, and the others only if they
 * applied. The log contains positions in this list, so new names may only be added at the end.
 */
const scoreNames = [
  "binpack",
  "job-anti-affinity",
  "node-affinity",
  "node-reschedule-penalty",
  "allocation-spread",
  "devices",
  "preemption",
] as const;
const ALWAYS_LISTED = 4;
export type ScoreName = (typeof scoreNames)[number];

/** A node that was considered for a placement, with the scores that applied to it. */
export interface NodeScores {
  readonly node: number;
  readonly scores: readonly (readonly [name: ScoreName, value: number])[];
}

function writeScores(writer: ByteWriter, node: number, scores: NodeScores["scores"]): void {
  writer.uint(node);
  writer.uint(scores.length);
  for (const [name, value] of scores) {
    writer.byte(scoreNames.indexOf(name));
    writer.float(value);
  }
}

/** Returns the placement from the data of one allocation, or undefined if there is none. */
export function placementOf(own: Uint8Array): AllocationPlacement | undefined {
  if (own.length === 0) return undefined;
  const reader = new ByteReader(own);
  reader.part();
  if (reader.isDone) return undefined;
  const placement = readBinary(AllocationPlacement, reader);
  return placement.ok ? placement.value : undefined;
}

/**
 * Returns the scores from the data of one allocation, in the form of the API. `nodes` are the node ids of its batch.
 */
export function scoresOf(own: Uint8Array, nodes: Uint8Array): NodeScoreMeta[] {
  if (own.length === 0) return [];
  const reader = new ByteReader(own).part();
  const found: NodeScoreMeta[] = [];
  while (!reader.isDone) found.push(readScores(reader, nodes));
  return found;
}

function readScores(reader: ByteReader, nodes: Uint8Array): NodeScoreMeta {
  const node = reader.uint();
  const count = reader.count();
  const scores: Record<string, number> = Object.fromEntries(
    scoreNames.slice(0, ALWAYS_LISTED).map((name) => [name, 0]),
  );
  let sum = 0;
  for (let left = count; left > 0; left--) {
    const name = scoreNames[reader.byte()];
    const value = reader.float();
    if (name !== undefined) scores[name] = value;
    sum += value;
  }
  const nodeId = uuidFromBytes(nodes.subarray(node * UUID_BYTES, (node + 1) * UUID_BYTES));
  return { nodeId, scores, normScore: sum / count };
}
