import { escapeRegex } from "#core/values";

/** Maps the beginning of each placeholder to the pattern that it stands for. */
const kinds: readonly (readonly [start: RegExp, pattern: string])[] = [
  [/^help text$/, "[\\s\\S]*?"],
  // A placeholder this wide stands for Go's default time format, which the ACL commands print.
  [/^time-{30,}$/, "\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d(?:\\.\\d+)? \\+0000 UTC"],
  [/^time/, "\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d(?:\\.\\d+)?(?:Z|[+-]\\d\\d:?\\d\\d)"],
  [/^ns-time/, "\\S+"],
  [/^ago/, "(?:\\d+(?:y|mo|d|h|m|s))+ (?:ago|from now)|now"],
  [/^addr/, "[\\w.:\\[\\]]+:\\d+"],
  [/^(?:index|port|number|seconds)/, "\\d+"],
  [/^path/, "/\\S*"],
  [/^id8/, "[0-9a-f]{8}"],
  [/^version/, "\\d+\\.\\d+\\.\\d+[\\w.+-]*"],
  [/^duration/, "(?:\\d+(?:\\.\\d+)?(?:h|ms|m|s|µs|us|ns))+"],
  [/^used/, "[\\d.]+(?: ?[KMGT]?i?B)?"],
  [/^(?:value|size|os|hex|jwt|image)/, "\\S.*?"],
  [/^list/, ".*?"],
];

const LABELLED = /^(alloc(?!ation)|eval-|node-(?!pool)|depl-|id---|vol--|pol--)\w*?(-*)$/;

/**
 * Compares output with a transcript, in which `<…>` are placeholders. The name of a placeholder for an id is called its
 * label. Within a transcript, a label always stands for the same id.
 */
export class Expectation {
  readonly #ids = new Map<string, string>();

  /** Returns the first difference, or undefined if there is none. */
  differs(expected: string, actual: string): string | undefined {
    const labels: string[] = [];
    const pattern = this.#pattern(normalise(expected), labels);
    const found = new RegExp(`^${pattern}$`).exec(normalise(actual));
    if (!found) return `expected\n${expected}\ngot\n${actual}`;
    for (const [at, label] of labels.entries()) {
      const refusal = this.#bind(label, found[at + 1] as string);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  #pattern(text: string, labels: string[]): string {
    let pattern = "";
    let end = 0;
    for (const hole of text.matchAll(/<([a-z][\w -]*?)>/g)) {
      const piece = this.#hole(hole[1] as string, labels);
      if (piece === undefined) continue;
      pattern += escapeRegex(text.slice(end, hole.index)) + piece;
      end = hole.index + hole[0].length;
    }
    return pattern + escapeRegex(text.slice(end));
  }

  #hole(name: string, labels: string[]): string | undefined {
    const labelled = LABELLED.exec(name);
    if (labelled) {
      const isFull = name.length > 10;
      labels.push(`${name.replace(/-+$/, "")} ${isFull ? "full" : "short"}`);
      return isFull ? "([0-9a-f]{8}-[0-9a-f-]{27})" : "([0-9a-f]{8})";
    }
    const pattern = kinds.find(([start]) => start.test(name))?.[1];
    // The output may also contain the placeholder literally, as in `one argument: <path>`.
    return pattern === undefined ? undefined : `(?:${pattern}|<${name}>)`;
  }

  /** Checks that a label always stands for the same id, which may be shown in its short or its long form. */
  #bind(label: string, id: string): string | undefined {
    const name = label.split(" ")[0] as string;
    const known = this.#ids.get(name);
    if (known === undefined || known.startsWith(id)) {
      if (known === undefined) this.#ids.set(name, id);
      return undefined;
    }
    if (!id.startsWith(known)) return `<${name}> stands for ${known}, got ${id}`;
    this.#ids.set(name, id);
    return undefined;
  }
}

/** Shortens runs of spaces, because the width of a column depends on ages and sizes, and drops trailing spaces. */
function normalise(text: string): string {
  return text
    .split("\n")
    .map((line) => line.replace(/(\S) {2,}/g, "$1  ").trimEnd())
    .join("\n")
    .replace(/\n+$/, "");
}
