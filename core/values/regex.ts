import { err, ok, type Result } from "#core/base";
import {
  compileProgram,
  costOf,
  type Instruction,
  planProgram,
  type Program,
  type ProgramPlan,
} from "./regex-program.ts";
import { type Assertion, isWordCharacter, parseRegex, RegexFault } from "./regex-syntax.ts";

/**
 * A match as offsets in UTF-16 units: the start and end of the whole match, then the start and end of each group. A
 * group that did not participate in the match has -1.
 */
export type RegexMatch = readonly number[];

/** Lets the caller limit the cost of a replacement. Both functions may throw. */
export interface ReplacementMeter {
  readonly onWork: (work: number) => void;
  /** Receives the length of each part of the result before that part is added. */
  readonly onText: (length: number) => void;
}

/** A part of a replacement: literal text, or the number of a group. */
type Piece = string | number;

const PATTERN_MAX = 10_000;
/** Allocating room for this many positions of a program counts as one step. */
const PLACES_PER_STEP = 32;
/** A search reports its work after this many steps, so that its caller can stop it. */
const STEPS_PER_REPORT = 50_000;

/**
 * Compiles a pattern in RE2's syntax. The failure says what is wrong with the pattern. The time is proportional to the
 * length of the pattern, because only the first search builds the program. Callers pay for `size` before they search.
 */
export function compileRegex(pattern: string): Result<Regex> {
  if (pattern.length > PATTERN_MAX) return err("invalid", `a pattern has at most ${PATTERN_MAX} characters`);
  try {
    const { root, groupNames } = parseRegex(pattern);
    return ok(new Regex(pattern, planProgram(root, groupNames.length), groupNames));
  } catch (error) {
    if (error instanceof RegexFault) return err("invalid", `error parsing regexp: ${error.message}`);
    throw error;
  }
}

/** Returns a pattern that matches this string literally. */
export function escapeRegex(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
}

/**
 * A compiled pattern. It finds the leftmost match and prefers the first alternative. The time for a match is at most
 * proportional to the length of the text times the size of the program.
 */
export class Regex {
  readonly pattern: string;
  readonly groupNames: readonly (string | undefined)[];
  readonly #plan: ProgramPlan;
  #built: Program | undefined;

  constructor(pattern: string, plan: ProgramPlan, groupNames: readonly (string | undefined)[]) {
    this.pattern = pattern;
    this.groupNames = groupNames;
    this.#plan = plan;
  }

  get #program(): Program {
    this.#built ??= compileProgram(this.#plan);
    return this.#built;
  }

  /** Returns a limit on the work for each character of text. */
  get size(): number {
    return this.#plan.size;
  }

  /** Whether the pattern matches anywhere in the text. `onWork` is the same as for `findAll`. */
  test(text: string, onWork?: (work: number) => void): boolean {
    return this.findAll(text, 1, onWork).length > 0;
  }

  /** Finds the leftmost match at or after an offset. */
  find(text: string, from: number = 0): RegexMatch | undefined {
    return new Machine(this.#program, text).run(from);
  }

  /**
   * Finds all matches from left to right, without overlaps. An empty match directly after another match does not count.
   *
   * Each search takes linear time, but the input may have as many matches as characters. Callers can limit the total
   * time with `onWork`, which receives the new steps during and after each search, and may throw.
   */
  findAll(text: string, limit: number = Infinity, onWork?: (work: number) => void): RegexMatch[] {
    const found: RegexMatch[] = [];
    const machine = new Machine(this.#program, text);
    let previousEnd = -1;
    for (let from = 0; from <= text.length && found.length < limit; ) {
      const match = machine.run(from, onWork);
      onWork?.(machine.takeWork());
      if (match === undefined) break;
      const [start, end] = match as [number, number];
      if (end > start || start !== previousEnd) found.push(match);
      previousEnd = end;
      from = end > start ? end : end + widthAt(text, end);
    }
    return found;
  }

  /** Replaces all matches. `$1`, `${1}`, `$name` and `${name}` stand for groups, and `$$` for a dollar sign. */
  replaceAll(text: string, replacement: string, meter?: ReplacementMeter): string {
    // The parts at odd positions are the references.
    const parts = replacement.split(/(\$(?:\$|\{\w+\}|\w+))/);
    const pieces = parts.map((part, at) => (at % 2 === 0 ? part : this.resolve(part))).filter((piece) => piece !== "");
    return this.replace(text, pieces, meter);
  }

  /** Replaces all matches with a text in which `$` has no special meaning. */
  replaceAllLiterally(text: string, replacement: string, meter?: ReplacementMeter): string {
    return this.replace(text, [replacement], meter);
  }

  /** Returns the text of a group, or an empty string if the group did not participate in the match. */
  group(text: string, match: RegexMatch, index: number): string {
    const start = match[index * 2] ?? -1;
    return start < 0 ? "" : text.slice(start, match[index * 2 + 1]);
  }

  private resolve(reference: string): Piece {
    if (reference === "$$") return "$";
    const name = reference.replace(/[${}]/g, "");
    const index = /^\d+$/.test(name) ? Number(name) : this.groupNames.indexOf(name);
    return index < 0 ? "" : index;
  }

  private replace(text: string, pieces: readonly Piece[], meter?: ReplacementMeter): string {
    let result = "";
    const append = (part: string): void => {
      meter?.onText(part.length);
      result += part;
    };
    let at = 0;
    // Pieces count as work, because references to empty groups take time without adding any text.
    for (const match of this.findAll(text, Infinity, (work) => meter?.onWork(work + pieces.length))) {
      const [start, end] = match as [number, number];
      append(text.slice(at, start));
      for (const piece of pieces) append(typeof piece === "string" ? piece : this.group(text, match, piece));
      at = end;
    }
    append(text.slice(at));
    return result;
  }
}

function widthAt(text: string, at: number): number {
  const code = text.codePointAt(at);
  return code !== undefined && code > 0xffff ? 2 : 1;
}

/**
 * The positions in the program that the current paths have reached, in order of priority. Each position occurs only
 * once.
 */
class Threads {
  readonly places: Int32Array;
  readonly captures: number[][] = [];
  size = 0;
  readonly #seen: Int32Array;
  #round = 0;

  constructor(length: number) {
    this.places = new Int32Array(length);
    this.#seen = new Int32Array(length);
  }

  clear(): void {
    this.size = 0;
    this.#round += 1;
  }

  visit(place: number): boolean {
    if (this.#seen[place] === this.#round) return false;
    this.#seen[place] = this.#round;
    return true;
  }

  push(place: number, captures: number[]): void {
    this.places[this.size] = place;
    this.captures[this.size] = captures;
    this.size += 1;
  }
}

/** Runs a program over a string and advances all paths in lockstep (https://swtch.com/~rsc/regexp/regexp2.html). */
class Machine {
  readonly #program: readonly Instruction[];
  readonly #saveCost: number;
  readonly #text: string;
  #current: Threads;
  #next: Threads;
  /** Counts the steps of all paths. */
  #work: number;

  constructor({ instructions, saveCost }: Program, text: string) {
    this.#program = instructions;
    this.#saveCost = saveCost;
    this.#text = text;
    this.#current = new Threads(instructions.length);
    this.#next = new Threads(instructions.length);
    this.#work = instructions.length / PLACES_PER_STEP;
  }

  takeWork(): number {
    const work = Math.ceil(this.#work);
    this.#work = 0;
    return work;
  }

  run(from: number, onWork?: (work: number) => void): RegexMatch | undefined {
    let best: number[] | undefined;
    this.#current.clear();
    for (let at = from; ; ) {
      if (best === undefined) this.follow(this.#current, 0, at, []);
      if (this.#current.size === 0 && best !== undefined) return best;
      this.#work += 1;
      if (this.#work >= STEPS_PER_REPORT) onWork?.(this.takeWork());
      const code = at < this.#text.length ? (this.#text.codePointAt(at) as number) : -1;
      const width = code > 0xffff ? 2 : 1;
      best = this.step(at, code, width) ?? best;
      [this.#current, this.#next] = [this.#next, this.#current];
      if (code === -1) return best;
      at += width;
    }
  }

  /**
   * Advances every path by one character. If a path has matched, this returns its captures and drops the paths with
   * lower priority.
   */
  private step(at: number, code: number, width: number): number[] | undefined {
    this.#next.clear();
    for (let index = 0; index < this.#current.size; index++) {
      const captures = this.#current.captures[index] as number[];
      const instruction = this.#program[this.#current.places[index] as number] as Instruction;
      if (instruction.kind === "match") return captures;
      if (instruction.kind === "set" && code !== -1 && instruction.test(code))
        this.follow(this.#next, instruction.next, at + width, captures);
    }
    return undefined;
  }

  /**
   * Adds a position and all positions that can be reached from it without reading a character. It uses an explicit
   * stack, because recursion could exhaust the call stack.
   */
  private follow(threads: Threads, start: number, at: number, captures: number[]): void {
    const waiting: [number, number[]][] = [[start, captures]];
    for (let top = waiting.pop(); top !== undefined; top = waiting.pop()) {
      const [place, held] = top;
      if (place < 0 || !threads.visit(place)) continue;
      const instruction = this.#program[place] as Instruction;
      this.#work += costOf(instruction, this.#saveCost);
      switch (instruction.kind) {
        case "fork":
          waiting.push([instruction.other, held], [instruction.next, held]);
          break;
        case "save":
          waiting.push([instruction.next, withSlot(held, instruction.slot, at)]);
          break;
        case "assert":
          if (this.holds(instruction.at, at)) waiting.push([instruction.next, held]);
          break;
        default:
          threads.push(place, held);
      }
    }
  }

  private holds(assertion: Assertion, at: number): boolean {
    const text = this.#text;
    switch (assertion) {
      case "textStart":
        return at === 0;
      case "textEnd":
        return at === text.length;
      case "lineStart":
        return at === 0 || text[at - 1] === "\n";
      case "lineEnd":
        return at === text.length || text[at] === "\n";
      default: {
        const before = at > 0 && isWordCharacter(text.charCodeAt(at - 1));
        const after = at < text.length && isWordCharacter(text.charCodeAt(at));
        return (before !== after) === (assertion === "wordEdge");
      }
    }
  }
}

function withSlot(captures: readonly number[], slot: number, at: number): number[] {
  const copy = captures.slice();
  while (copy.length <= slot) copy.push(-1);
  copy[slot] = at;
  return copy;
}
