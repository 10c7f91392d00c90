import { Heap } from "#core/base";
import type { Evaluation } from "#core/model";

/** An evaluation that has waited this long no longer has to wait for higher priorities in other namespaces. */
const OVERDUE_MS = 2000;

export interface Waiting {
  readonly evaluation: Evaluation;
  readonly deliveries: number;
  readonly readyAtMs: number;
}

/** Each entry is in two heaps. When it is taken from one, it stays in the other until it reaches the top. */
interface Entry {
  readonly waiting: Waiting;
  isTaken: boolean;
}

type HeapsByType = Map<string, Heap<Entry>>;

/**
 * Orders the evaluations that a worker could take, by priority and then by age. Every second turn is offered to the
 * namespaces in rotation, and goes to one whose evaluation is overdue. One team could otherwise stop the scheduling of
 * all others with a stream of high priorities.
 */
export class ReadyEvaluations {
  readonly #all: HeapsByType = new Map();
  /** The first namespace is offered the next turn. */
  readonly #namespaces = new Map<string, HeapsByType>();
  #size = 0;
  #isTurnOffered = false;

  get size(): number {
    return this.#size;
  }

  add(waiting: Waiting): void {
    const { namespace, type } = waiting.evaluation;
    const own = this.#namespaces.get(namespace) ?? new Map<string, Heap<Entry>>();
    this.#namespaces.set(namespace, own);
    const entry = { waiting, isTaken: false };
    for (const heaps of [this.#all, own]) {
      const heap = heaps.get(type) ?? new Heap(isBefore);
      heap.push(entry);
      heaps.set(type, heap);
    }
    this.#size++;
  }

  take(types: readonly string[], nowMs: number): Waiting | undefined {
    const first = firstOf(this.#all, types);
    if (!first) return undefined;
    this.#isTurnOffered = !this.#isTurnOffered;
    const entry = (this.#isTurnOffered && this.#overdue(types, nowMs)) || first;
    entry.isTaken = true;
    this.#size--;
    const { namespace, type } = entry.waiting.evaluation;
    const own = this.#namespaces.get(namespace) as HeapsByType;
    for (const heaps of [this.#all, own]) dropTaken(heaps, type);
    // Overdue entries never reach the top while higher priorities keep arriving.
    const heap = this.#all.get(type);
    if (heap && heap.size > 2 * this.#size) heap.removeWhere(({ isTaken }) => isTaken);
    if (own.size === 0) this.#namespaces.delete(namespace);
    return entry.waiting;
  }

  #overdue(types: readonly string[], nowMs: number): Entry | undefined {
    const [next] = this.#namespaces;
    if (!next || this.#namespaces.size === 1) return undefined;
    const [namespace, heaps] = next;
    this.#namespaces.delete(namespace);
    this.#namespaces.set(namespace, heaps);
    const first = firstOf(heaps, types);
    return first && nowMs - first.waiting.readyAtMs >= OVERDUE_MS ? first : undefined;
  }
}

function firstOf(heaps: HeapsByType, types: readonly string[]): Entry | undefined {
  let best: Entry | undefined;
  for (const type of types) {
    const first = heaps.get(type)?.peek();
    if (first && (!best || isBefore(first, best))) best = first;
  }
  return best;
}

function dropTaken(heaps: HeapsByType, type: string): void {
  const heap = heaps.get(type);
  while (heap?.peek()?.isTaken) heap.pop();
  if (heap?.size === 0) heaps.delete(type);
}

function isBefore(left: Entry, right: Entry): boolean {
  const [a, b] = [left.waiting.evaluation, right.waiting.evaluation];
  return a.priority !== b.priority ? a.priority > b.priority : a.createIndex < b.createIndex;
}
