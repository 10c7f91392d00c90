import type { NodeScores, ScoreName } from "#core/store";
import { type Algorithm, exactFit } from "./score.ts";

export const PENALTY = -1;

/** Everything that the reported scores of a node depend on. */
export interface ScoreInput {
  readonly freeCpu: number;
  readonly freeMemory: number;
  readonly antiAffinity: number;
  readonly hasPenalty: boolean;
  readonly affinity: number | undefined;
  readonly devices: number | undefined;
  readonly boost: number;
}

/**
 * Builds the lists of scores that metrics report. Neighbours in a ranking often have the same scores. They then share
 * one list, which saves recomputing `exactFit` and reduces the work of the garbage collector.
 */
export class ScoreLists {
  readonly #algorithm: Algorithm;
  #lastInput: ScoreInput | undefined;
  #lastList: NodeScores["scores"] = [];

  constructor(algorithm: Algorithm) {
    this.#algorithm = algorithm;
  }

  of(input: ScoreInput): NodeScores["scores"] {
    if (this.#lastInput && isSame(this.#lastInput, input)) return this.#lastList;
    const { freeCpu, freeMemory, antiAffinity, hasPenalty, affinity, devices, boost } = input;
    const scores: (readonly [ScoreName, number])[] = [["binpack", exactFit(freeCpu, freeMemory, this.#algorithm)]];
    if (antiAffinity !== 0) scores.push(["job-anti-affinity", antiAffinity]);
    if (hasPenalty) scores.push(["node-reschedule-penalty", PENALTY]);
    if (affinity !== undefined) scores.push(["node-affinity", affinity]);
    if (devices !== undefined) scores.push(["devices", devices]);
    if (boost !== 0) scores.push(["allocation-spread", boost]);
    this.#lastInput = input;
    // Keep a copy to save memory. Unlike an array that has grown by `push`, a copy has no spare capacity.
    return (this.#lastList = scores.slice());
  }
}

function isSame(one: ScoreInput, other: ScoreInput): boolean {
  return (
    one.freeCpu === other.freeCpu &&
    one.freeMemory === other.freeMemory &&
    one.antiAffinity === other.antiAffinity &&
    one.hasPenalty === other.hasPenalty &&
    one.affinity === other.affinity &&
    one.devices === other.devices &&
    one.boost === other.boost
  );
}
