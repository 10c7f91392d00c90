import type { Operation } from "./history.ts";

/** The result of a check. `unknown` means that the search was given up; never count it as correct. */
export type Verdict =
  | { readonly type: "linearizable" }
  | { readonly type: "violation"; readonly key: string; readonly message: string; readonly operation: Operation }
  | { readonly type: "unknown"; readonly key: string };

const STEPS_MAX = 2_000_000;
export const INITIAL_VALUE = "";

/**
 * Checks each key separately, because a history is linearizable if the history of each key is (Herlihy and Wing 1990,
 * §3.1).
 */
export function checkHistory(history: readonly Operation[], stepsMax = STEPS_MAX): Verdict {
  const keys = new Map<string, Operation[]>();
  for (const operation of history) keys.set(operation.key, [...(keys.get(operation.key) ?? []), operation]);
  for (const [key, operations] of keys) {
    const stale = checkStaleReads(key, operations);
    if (stale !== undefined) return stale;
    const verdict = checkKey(
      key,
      operations.filter((one) => !isStale(one) && !isLostRead(one)),
      stepsMax,
    );
    if (verdict.type !== "linearizable") return verdict;
  }
  return { type: "linearizable" };
}

/**
 * Checks the operations on one key. If the outcome of a write is unknown and nobody has read its value, it may not have
 * happened, so the first search ignores it. If that search finds no order, a second search includes such writes,
 * because one of them may explain why a compare-and-set failed.
 */
function checkKey(key: string, operations: readonly Operation[], stepsMax: number): Verdict {
  const seen = new Set(operations.flatMap(({ action }) => seenBy(action)));
  const isNeeded = ({ action, returnedAt }: Operation): boolean =>
    returnedAt !== undefined || action.type === "read" || seen.has(action.value);
  const needed = operations.filter(isNeeded);
  const verdict = new KeySearch(key, needed, stepsMax).run();
  return verdict.type === "linearizable" || needed.length === operations.length
    ? verdict
    : new KeySearch(key, operations, stepsMax).run();
}

function seenBy(action: Operation["action"]): string[] {
  if (action.type === "read") return [action.value];
  return action.type === "compare-and-set" && action.isOk !== false ? [action.expected] : [];
}

function isStale({ action }: Operation): boolean {
  return action.type === "read" && action.mode === "stale";
}

function isLostRead({ action, returnedAt }: Operation): boolean {
  return returnedAt === undefined && action.type === "read";
}

/** Checks stale reads. Each must return a value whose write began before the read returned. */
function checkStaleReads(key: string, operations: readonly Operation[]): Verdict | undefined {
  for (const read of operations) {
    const { action, returnedAt } = read;
    if (action.type !== "read" || action.mode !== "stale" || returnedAt === undefined) continue;
    const isKnown = operations.some(
      ({ action: other, calledAt }) => other.type !== "read" && other.value === action.value && calledAt <= returnedAt,
    );
    if (!isKnown && action.value !== INITIAL_VALUE)
      return {
        type: "violation",
        key,
        message: `a stale read saw "${action.value}", which nobody had written`,
        operation: read,
      };
  }
  return undefined;
}

/**
 * Searches for an order that explains all operations (Wing and Gong 1993, Lowe 2017). It picks one operation after
 * another. An operation may come next only if no remaining operation returned before it was called. Each combination of
 * completed operations and current value is tried only once.
 */
class KeySearch {
  readonly #key: string;
  readonly #operations: readonly Operation[];
  readonly #tried = new Set<string>();
  readonly #stepsMax: number;
  #steps = 0;
  #furthest: Operation | undefined = undefined;
  #furthestCount = -1;

  constructor(key: string, operations: readonly Operation[], stepsMax: number) {
    this.#key = key;
    this.#stepsMax = stepsMax;
    this.#operations = operations.toSorted((left, right) => left.calledAt - right.calledAt);
  }

  run(): Verdict {
    const found = this.#search();
    if (found === undefined) return { type: "unknown", key: this.#key };
    if (found) return { type: "linearizable" };
    const operation = this.#furthest as Operation;
    const message = `no order explains ${JSON.stringify(operation.action)} of process ${operation.process}`;
    return { type: "violation", key: this.#key, message, operation };
  }

  /** Searches depth first, with an explicit stack. */
  #search(): boolean | undefined {
    const stack: { readonly done: ReadonlySet<number>; readonly value: string }[] = [
      { done: new Set(), value: INITIAL_VALUE },
    ];
    for (let state = stack.pop(); state !== undefined; state = stack.pop()) {
      if (++this.#steps > this.#stepsMax) return undefined;
      if (this.#isFinished(state.done)) return true;
      for (const next of this.#candidates(state.done)) {
        const value = apply(this.#operations[next] as Operation, state.value);
        if (value === undefined) this.#note(state.done.size, next);
        else this.#push(stack, new Set([...state.done, next]), value);
      }
    }
    return false;
  }

  #returnOf(position: number): number {
    return this.#operations[position]?.returnedAt ?? Number.MAX_VALUE;
  }

  #note(count: number, position: number): void {
    if (count <= this.#furthestCount) return;
    this.#furthestCount = count;
    this.#furthest = this.#operations[position];
  }

  #push(
    stack: { readonly done: ReadonlySet<number>; readonly value: string }[],
    done: ReadonlySet<number>,
    value: string,
  ): void {
    const key = `${[...done].sort((left, right) => left - right).join(",")}|${value}`;
    if (this.#tried.has(key)) return;
    this.#tried.add(key);
    stack.push({ done, value });
  }

  /** Whether all operations are done. Those with an unknown outcome may be left out. */
  #isFinished(done: ReadonlySet<number>): boolean {
    return this.#operations.every((operation, position) => operation.returnedAt === undefined || done.has(position));
  }

  /** The operations that may come next: those that were called before any remaining operation returned. */
  #candidates(done: ReadonlySet<number>): number[] {
    let firstReturn = Number.POSITIVE_INFINITY;
    this.#operations.forEach((operation, position) => {
      if (!done.has(position)) firstReturn = Math.min(firstReturn, operation.returnedAt ?? Number.POSITIVE_INFINITY);
    });
    const candidates: number[] = [];
    this.#operations.forEach((operation, position) => {
      if (!done.has(position) && operation.calledAt <= firstReturn) candidates.push(position);
    });
    // Sort by descending return time, because the search tries the last candidate first. The operation that returned
    // first most likely took effect first, and one that never returned may never have taken effect.
    return candidates.sort((left, right) => this.#returnOf(right) - this.#returnOf(left));
  }
}

/**
 * Returns the value of the register after an operation, or undefined if the recorded outcome of the operation is
 * impossible when the register holds `value`.
 */
function apply({ action }: Operation, value: string): string | undefined {
  if (action.type === "write") return action.value;
  if (action.type === "read") return action.value === value ? value : undefined;
  const succeeds = value === action.expected;
  if (action.isOk !== undefined && action.isOk !== succeeds) return undefined;
  return succeeds ? action.value : value;
}
