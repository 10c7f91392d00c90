/**
 * Finds regular expressions whose running time grows faster than linearly, by timing each on inputs that are generated
 * for it.
 */

/**
 * The lengths of the inputs. Short ones come first, so that an exponential expression is caught before a long input
 * makes it run for ever.
 */
const LENGTHS = [18, 26, 150, 900, 5000, 24_000];
/**
 * The time from which a match counts as slow. On the longest input, a linear expression needs a fraction of it, and a
 * quadratic one several times as much.
 */
const SLOW_MS = 15;
/** The machine may be busy, so an input counts as slow only if it is slow in this many attempts. */
const ATTEMPTS = 5;
const SAMPLES = Array.from("a0 A/.-=:\n\"'_!");
const ENDING = "\u0001\n!";

const LITERAL = /(?:[(,=:!&|?[]|return|=>|^) ?\/((?![*/])(?:[^/\\[]|\\.|\[(?:[^\]\\]|\\.)*\])+)\/([a-z]*)/g;
const TOKEN =
  /(\(\?<?[=!:]|\(\?<\w+>|[(|^$]|\\[bB])|(\[(?:[^\]\\]|\\.)*\]|\\p\{\w+\}|\\u\w{4}|\\.|.)([*+?]|\{[\d,]+\})?\??/g;

/** Returns the regular expression literals in a source file that contain an unbounded repetition. */
export function patternsIn(source: string): RegExp[] {
  const lines = source.split("\n").map((line) => line.trim());
  return lines
    .filter((line) => line.includes("/") && !/^(?:\*|\/[/*]|import )/.test(line))
    .flatMap((line) => [...line.matchAll(LITERAL)])
    .flatMap(([, body = "", flags = ""]) => (/[*+]|,\}/.test(body) ? compile(body, flags) : []));
}

function compile(body: string, flags: string): RegExp[] {
  try {
    return [new RegExp(body, flags)];
  } catch {
    return [];
  }
}

/**
 * Returns pairs of a prefix and a piece from which to build inputs. The prefix leads the expression to one of its
 * repetitions, and the piece is repeated to keep that repetition matching.
 */
function families({ source, unicode }: RegExp): (readonly [string, string])[] {
  const found = new Map<string, readonly [string, string]>();
  const add = (start: string, piece: string): unknown => piece && found.set(`${start}\0${piece}`, [start, piece]);
  let start = "";
  for (const [, mark, atom = "", count = ""] of source.matchAll(TOKEN)) {
    if (mark === "|") start = "";
    if (mark !== undefined) continue;
    const [one] = compile(`^${atom}$`, unicode ? "u" : "");
    const samples = [atom.slice(-1), ...SAMPLES].filter((sample) => one?.test(sample));
    if (/[*+]|,\}/.test(count)) {
      for (const piece of samples.slice(0, 4)) for (const before of ["!", start]) add(before, piece);
      add("", start);
      add("", start + (samples[0] ?? ""));
    }
    if (count !== "?" && count !== "*") start += samples[0] ?? "";
  }
  return [...found.values()];
}

function isSlowOn(pattern: RegExp, text: string): boolean {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const startMs = performance.now();
    pattern.lastIndex = 0;
    pattern.test(text);
    if (performance.now() - startMs < SLOW_MS) return false;
  }
  return true;
}

/** Describes an input on which the expression is slow, or returns undefined if none was found. */
export function slowTextFor(pattern: RegExp): string | undefined {
  for (const [start, piece] of families(pattern))
    for (const length of LENGTHS)
      if (isSlowOn(pattern, start + piece.repeat(Math.ceil(length / piece.length)) + ENDING))
        return `${JSON.stringify(start)} and many ${JSON.stringify(piece)}`;
  return undefined;
}
