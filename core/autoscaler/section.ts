import { ExactNumber, nearest, ownMember } from "#core/base";
import { parseDuration } from "#core/values";

/** The problems that were found in a policy. Each error and warning begins with the path of its field. */
export interface PolicyProblems {
  readonly errors: string[];
  readonly warnings: string[];
  /** The parts of the policy that only another autoscaler can provide. */
  readonly foreign: string[];
}

type Fields = Readonly<Record<string, unknown>>;

/** The numbers that an argument accepts, and their description. */
export type NumberRule = readonly [accepts: (value: number) => boolean, wanted: string];

const SHOWN_LENGTH_MAX = 100;

/** The maximum number of blocks of one type in a policy that the region acts on. */
export const BLOCKS_MAX = 16;

export function quote(text: string): string {
  return JSON.stringify(text.slice(0, SHOWN_LENGTH_MAX));
}

export function suggestion(wrong: string, known: Iterable<string>): string {
  const near = nearest(wrong, known);
  return near === undefined ? "" : ` (did you mean ${quote(near)}?)`;
}

/** One block of a policy. Jobs store a policy as free-form JSON, so every value is checked when it is read. */
export class Section {
  readonly label: string;
  readonly problems: PolicyProblems;
  readonly #fields: Fields;
  readonly #path: string;
  readonly #asked = new Set<string>();

  constructor(fields: Fields, path: string, label: string, problems: PolicyProblems) {
    this.#fields = fields;
    this.#path = path;
    this.label = label;
    this.problems = problems;
  }

  has(name: string): boolean {
    return this.#value(name) !== undefined;
  }

  /** Notes an error in an argument, or in the block itself if `name` is empty. */
  refuse(name: string, message: string): undefined {
    this.problems.errors.push(`${this.#path}${name && `.${name}`}: ${message}`);
    return undefined;
  }

  text(name: string): string | undefined {
    const value = this.#value(name);
    return value === undefined || typeof value === "string" ? value : this.refuse(name, "must be a string");
  }

  choice(name: string, choices: readonly string[]): string | undefined {
    const value = this.#value(name);
    if (value === undefined) return undefined;
    const found = choices.find((each) => each === (typeof value === "boolean" ? String(value) : value));
    return found ?? this.refuse(name, `must be ${choices.map(quote).join(" or ")}`);
  }

  /** Existing policies often write numbers as strings, so both forms are accepted. */
  number(name: string, [accepts, wanted]: NumberRule): number | undefined {
    const value = this.#value(name);
    if (value === undefined) return undefined;
    const isText = typeof value === "string" && value.trim() !== "";
    const number = isText || typeof value === "number" || value instanceof ExactNumber ? Number(value) : Number.NaN;
    return Number.isFinite(number) && accepts(number) ? number : this.refuse(name, `must be ${wanted}`);
  }

  durationMs(name: string): number | undefined {
    const value = this.#value(name);
    if (value === undefined) return undefined;
    const valueNs = typeof value === "string" ? parseDuration(value) : undefined;
    if (typeof valueNs === "number" && valueNs >= 0) return Math.round(valueNs / 1e6);
    return this.refuse(name, 'must be a duration such as "30s" or "5m"');
  }

  /**
   * Returns the labelled blocks of a type. HCL stores them as `[{label: [{…}]}]`, and JSON may omit the lists. It stops
   * at the first block beyond the maximum, because a new leader reads all policies without a pause.
   */
  blocks(type: string): Section[] {
    const found: Section[] = [];
    for (const each of listOf(this.#value(type) ?? [])) {
      const bodies: Fields = isFields(each) ? each : { "": each };
      for (const label of Object.keys(bodies))
        for (const fields of listOf(bodies[label])) {
          if (!isFields(fields))
            return this.refuse(type, `must be a block with a name, as in ${type} "NAME" { … }`) ?? [];
          found.push(new Section(fields, `${this.#path}.${type}[${quote(label)}]`, label, this.problems));
          if (found.length > BLOCKS_MAX) return found;
        }
    }
    return found;
  }

  /** Warns of the first argument that nothing has read. It is no error, because other programs may read the policy. */
  warnOfUnknown(): void {
    const unknown = Object.keys(this.#fields).find((name) => !this.#asked.has(name));
    if (unknown === undefined) return;
    this.problems.warnings.push(`${this.#path}: ${quote(unknown)} has no effect${suggestion(unknown, this.#asked)}`);
  }

  #value(name: string): unknown {
    this.#asked.add(name);
    return ownMember(this.#fields, name) ?? undefined;
  }
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [value];
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
