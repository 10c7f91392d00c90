import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Action, checkHistory, type Operation, toJsonLines } from "#test/sim";
import type { RegionServer } from "#test/support";
import { type Answer, ask, checkFailure, hadNoEffect } from "./requests.ts";

const SEARCH_STEPS_MAX = 300_000;

interface Version {
  readonly value: string;
  readonly index: number;
}

const ABSENT: Version = { value: "", index: 0 };

/** Uses a few new variables as registers, and records every operation for the linearizability checker. */
export class History {
  readonly keys: readonly string[];
  readonly #name: string;
  readonly #operations: Operation[] = [];
  readonly #lastSeen = new Map<string, Version>();
  #values = 0;

  constructor(name: string) {
    this.#name = name;
    this.keys = ["a", "b", "c"].map((key) => `${name}/${key}`);
  }

  get answeredCount(): number {
    return new Set(this.#operations.filter(({ returnedAt }) => returnedAt).map(({ calledAt }) => calledAt)).size;
  }

  /** Reads a variable and records the result. Returns whether the server has answered. */
  async read(server: RegionServer, key: string, mode: "default" | "consistent" | "stale"): Promise<boolean> {
    const record = this.#begin(key);
    const answer = await ask(server, `/v1/var/${key}${mode === "default" ? "" : `?${mode}`}`);
    const isAnswered = answer.status === 200 || answer.status === 404;
    if (isAnswered) record({ type: "read", mode, value: this.#see(key, answer) });
    else checkFailure(server, answer);
    return isAnswered;
  }

  async write(server: RegionServer, key: string): Promise<void> {
    const [record, value] = [this.#begin(key), String(++this.#values)];
    const answer = await ask(server, `/v1/var/${key}`, { Items: { value } });
    if (answer.status === 200) this.#see(key, answer);
    else checkFailure(server, answer);
    if (!hadNoEffect(answer)) record({ type: "write", value }, answer.status === 200);
  }

  /**
   * Writes a variable if its index is still the one last seen. The operation is recorded as a comparison of values, not
   * of indexes. The two are equivalent, because every value is written only once.
   */
  async checkAndSet(server: RegionServer, key: string): Promise<void> {
    const [record, value] = [this.#begin(key), String(++this.#values)];
    const { index, value: expected } = this.#lastSeen.get(key) ?? ABSENT;
    const answer = await ask(server, `/v1/var/${key}?cas=${index}`, { Items: { value } });
    const isKnown = answer.status === 200 || answer.status === 409;
    const isOk = isKnown ? answer.status === 200 : undefined;
    if (!hadNoEffect(answer)) record({ type: "compare-and-set", expected, value, isOk }, isKnown);
    if (!isKnown) return checkFailure(server, answer);
    const current = this.#see(key, answer);
    // The answer to a conflict contains the current value, which must be as fresh as that of a read.
    if (!isOk) record({ type: "read", mode: "default", value: current });
  }

  /** Throws unless the checker finds the history linearizable. A rejected history is saved in `folder`. */
  check(folder: string): void {
    const verdict = checkHistory(this.#operations, SEARCH_STEPS_MAX);
    if (verdict.type === "linearizable") return;
    writeFileSync(join(folder, `${this.#name}.jsonl`), toJsonLines(this.#operations));
    const reason = verdict.type === "violation" ? verdict.message : "the search was given up";
    assert.fail(`the checker rejects the history of ${verdict.key}: ${reason}`);
  }

  #begin(key: string): (action: Action, isKnown?: boolean) => void {
    const calledAt = performance.now();
    return (action, isKnown = true) => {
      const returnedAt = isKnown ? performance.now() : undefined;
      this.#operations.push({ process: this.#operations.length, key, calledAt, returnedAt, action });
    };
  }

  #see(key: string, answer: Answer): string {
    const version = versionIn(answer);
    this.#lastSeen.set(key, version);
    return version.value;
  }
}

function versionIn({ status, text }: Answer): Version {
  if (status === 404) return ABSENT;
  const { Items, ModifyIndex } = JSON.parse(text) as { Items: { value?: string } | null; ModifyIndex: number };
  return { value: Items?.value ?? ABSENT.value, index: ModifyIndex };
}
