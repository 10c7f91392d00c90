import { assert } from "#core/base";
import { ENTRY_OVERHEAD_BYTES } from "./entry.ts";
import { countWithin, type EntryRun, lastIndexOf, runBytes, sliceRun } from "./entry-run.ts";

/** The memory that an entry takes in addition to its data, in the worst case that it is alone in its run. */
const ENTRY_OBJECTS_BYTES = 256;

/**
 * The part of the log that is in memory: the entries after `baseIndex`. Older entries were applied and released; they
 * are in a snapshot or in the log on disk. `retention.ts` decides when applied entries are released.
 */
export class EntryLog {
  #baseIndex: number;
  #baseTerm: number;
  #runs: EntryRun[] = [];
  #appliedBytes = 0;

  constructor(baseIndex: number, baseTerm: number) {
    this.#baseIndex = baseIndex;
    this.#baseTerm = baseTerm;
  }

  /** The index of the last released entry. The term of this entry is still known. */
  get baseIndex(): number {
    return this.#baseIndex;
  }

  /** The memory used by entries that `takeApplied` has returned and that have not been released yet. */
  get appliedBytes(): number {
    return this.#appliedBytes;
  }

  get lastIndex(): number {
    const last = this.#runs.at(-1);
    return last === undefined ? this.#baseIndex : lastIndexOf(last);
  }

  get lastTerm(): number {
    return this.#runs.at(-1)?.term ?? this.#baseTerm;
  }

  /** Returns undefined when the entry is released or beyond the end of the log. */
  termAt(index: number): number | undefined {
    if (index < this.#baseIndex) return undefined;
    return index === this.#baseIndex ? this.#baseTerm : this.#runs[this.#positionOf(index)]?.term;
  }

  /** Returns the position of the run that contains an index, or the number of runs if the log ends before it. */
  #positionOf(index: number): number {
    const runs = this.#runs;
    // Every run has at least one entry, so an index near the end of the log needs only a short search.
    let low = Math.max(0, runs.length - 1 - Math.max(0, this.lastIndex - index));
    for (let high = runs.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (lastIndexOf(runs[middle] as EntryRun) < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the entries from `from` through `to`. */
  slice(from: number, to: number): EntryRun[] {
    assert(from > this.#baseIndex && to <= this.lastIndex, "the range is in the log");
    const runs: EntryRun[] = [];
    for (let position = this.#positionOf(from), index = from; index <= to; position++) {
      const run = sliceRun(this.#runs[position] as EntryRun, index, to);
      runs.push(run);
      index += run.count;
    }
    return runs;
  }

  /** Returns the entries from `from` on: as many as fit in `bytesMax`, but at least one if there is one. */
  batch(from: number, bytesMax: number): EntryRun[] {
    if (from > this.lastIndex) return [];
    return this.slice(from, Math.max(from, this.#lastWithin(from, bytesMax, ENTRY_OVERHEAD_BYTES)));
  }

  /** Returns the index up to which the entries from `from` on fit in `bytesMax`. */
  #lastWithin(from: number, bytesMax: number, overheadBytes: number): number {
    for (let position = this.#positionOf(from), roomBytes = bytesMax; position < this.#runs.length; position++) {
      const run = sliceRun(this.#runs[position] as EntryRun, from);
      const count = countWithin(run, roomBytes, overheadBytes);
      if (count < run.count) return run.firstIndex + count - 1;
      roomBytes -= runBytes(run, overheadBytes);
    }
    return this.lastIndex;
  }

  /** Returns the entries from `from` through `to`, and counts them as applied from now on. */
  takeApplied(from: number, to: number): EntryRun[] {
    const runs = this.slice(from, to);
    for (const run of runs) this.#appliedBytes += runBytes(run, ENTRY_OBJECTS_BYTES);
    return runs;
  }

  append(run: EntryRun): void {
    const { firstIndex, term } = run;
    assert(firstIndex === this.lastIndex + 1, () => `entry ${firstIndex} does not follow ${this.lastIndex}`);
    assert(term >= this.lastTerm, () => `terms fall at entry ${firstIndex}`);
    this.#runs.push(run);
  }

  truncateAfter(index: number): void {
    assert(index >= this.#baseIndex && index < this.lastIndex, "only existing entries can be cut off");
    this.#runs = this.slice(this.#baseIndex + 1, index);
  }

  /** Releases the entries up to `index`, all of which must have been applied. */
  releaseTo(index: number): void {
    if (index <= this.#baseIndex) return;
    const term = this.termAt(index);
    assert(term !== undefined, "only existing entries can be released");
    for (const run of this.slice(this.#baseIndex + 1, index)) this.#appliedBytes -= runBytes(run, ENTRY_OBJECTS_BYTES);
    this.#runs = this.#runs.slice(this.#positionOf(index + 1));
    if (this.#runs[0]) this.#runs[0] = sliceRun(this.#runs[0], index + 1);
    this.#baseIndex = index;
    this.#baseTerm = term;
  }

  /**
   * Releases the oldest applied entries until the remaining ones take at most `bytesMax`, but releases none after
   * `last`.
   */
  releaseApplied(bytesMax: number, last: number): void {
    const excessBytes = this.#appliedBytes - bytesMax;
    if (excessBytes <= 0) return;
    const notEnough = this.#lastWithin(this.#baseIndex + 1, excessBytes - 1, ENTRY_OBJECTS_BYTES);
    this.releaseTo(Math.min(notEnough + 1, last));
  }

  /** Empties the log and lets it continue after a snapshot whose last entry it does not contain. */
  reset(index: number, term: number): void {
    this.#appliedBytes = 0;
    this.#baseIndex = index;
    this.#baseTerm = term;
    this.#runs = [];
  }

  /** True when a log that ends with this index and term is at least as up to date as this one (paper §5.4.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /**
   * Returns the last index at or below `index` whose term is at most `term`. A leader and a follower use it to skip
   * whole terms when they look for the point where their logs agree (paper §5.3).
   */
  lastIndexOfTermAtMost(index: number, term: number): number {
    let candidate = Math.min(index, this.lastIndex);
    while (candidate > this.#baseIndex && (this.termAt(candidate) as number) > term)
      candidate = (this.#runs[this.#positionOf(candidate)] as EntryRun).firstIndex - 1;
    return candidate;
  }
}
