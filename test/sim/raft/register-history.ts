import { INITIAL_VALUE } from "../linearizability/checker.ts";
import type { Action, Operation } from "../linearizability/history.ts";

/**
 * Commands use this many registers in turn. After `COMMANDS_PER_KEY` commands on each, new registers replace them, so
 * that few operations on the same register overlap.
 */
const LANES = 12;
const COMMANDS_PER_KEY = 16;

interface Version {
  readonly index: number;
  readonly value: string;
}

/**
 * Records what the simulated clients saw, as operations on registers. Most commands are writes. Every third one is a
 * compare-and-set that expects the value that a client saw last. Its position in the committed log decides whether it
 * succeeds.
 */
export class RegisterHistory {
  readonly #operations: Operation[] = [];
  readonly #open = new Map<number, Operation>();
  readonly #versions = new Map<string, Version[]>();
  readonly #succeeded = new Map<number, boolean>();
  readonly #lastSeen = new Map<string, string>();
  #process = 0;

  /** Records that a client proposes command number `proposal`. */
  proposed(proposal: number, nowMs: number): void {
    const key = keyOf(proposal);
    const value = String(proposal);
    const expected = this.#lastSeen.get(key) ?? INITIAL_VALUE;
    const action: Action =
      Math.floor(proposal / LANES) % 3 === 2
        ? { type: "compare-and-set", expected, value, isOk: undefined }
        : { type: "write", value };
    this.#open.set(proposal, { process: this.#process++, key, calledAt: nowMs, returnedAt: undefined, action });
  }

  /** Records that a command was refused and will never take effect. */
  refused(proposal: number): void {
    this.#open.delete(proposal);
  }

  /** Records that a command was committed at `index` of the log. */
  committed(proposal: number, index: number): void {
    const action = this.#open.get(proposal)?.action;
    if (action === undefined || action.type === "read") return;
    const key = keyOf(proposal);
    const isOk = action.type === "write" || this.#valueAt(key, index) === action.expected;
    this.#succeeded.set(proposal, isOk);
    if (isOk) this.#versionsOf(key).push({ index, value: action.value });
  }

  /** Records that the client has received the answer to its command. */
  answered(proposal: number, nowMs: number): void {
    const operation = this.#open.get(proposal);
    if (operation === undefined) return;
    this.#open.delete(proposal);
    const { action } = operation;
    const isOk = this.#succeeded.get(proposal) ?? false;
    const done = action.type === "compare-and-set" ? { ...action, isOk } : action;
    if (done.type !== "read" && isOk) this.#lastSeen.set(operation.key, done.value);
    this.#operations.push({ ...operation, action: done, returnedAt: nowMs });
  }

  /** Records a read of a register from a server that has applied the entries up to `appliedIndex`. */
  read(
    mode: "default" | "consistent" | "stale",
    key: string,
    appliedIndex: number,
    calledAt: number,
    nowMs: number,
  ): void {
    const value = this.#valueAt(key, appliedIndex);
    const action: Action = { type: "read", mode, value };
    this.#operations.push({ process: this.#process++, key, calledAt, returnedAt: nowMs, action });
    if (mode !== "stale") this.#lastSeen.set(key, value);
  }

  /** Returns all operations in the order of their calls. Those that were never answered have an unknown outcome. */
  operations(): Operation[] {
    return [...this.#operations, ...this.#open.values()].sort((left, right) => left.calledAt - right.calledAt);
  }

  #valueAt(key: string, index: number): string {
    const versions = this.#versionsOf(key);
    for (let at = versions.length - 1; at >= 0; at--) {
      const version = versions[at] as Version;
      if (version.index <= index) return version.value;
    }
    return INITIAL_VALUE;
  }

  #versionsOf(key: string): Version[] {
    let versions = this.#versions.get(key);
    if (versions === undefined) {
      versions = [];
      this.#versions.set(key, versions);
    }
    return versions;
  }
}

/** Returns the register that a command uses. A read uses the register of the next command. */
export function keyOf(proposal: number): string {
  return `r${Math.floor(proposal / (LANES * COMMANDS_PER_KEY))}.${proposal % LANES}`;
}
