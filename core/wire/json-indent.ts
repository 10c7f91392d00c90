/**
 * The maximum depth that is indented. Values below it stay on one line, because each byte of a deeply nested list would
 * otherwise become thousands of spaces. No object of the API reaches this depth.
 */
const INDENTED_DEPTH_MAX = 24;
/** The number of marks and strings after which a part is complete. */
const PART_PIECES = 8192;

/** Indents compact JSON as Go's json.MarshalIndent does. Empty lists and objects stay on one line. */
export function indentJson(compact: string, indent = "    "): string {
  return [...indentedParts(compact, indent)].join("");
}

/** Does the same as `indentJson` in parts, between which the caller can pause. `outerDepth` is added to every line. */
export function* indentedParts(compact: string, indent = "    ", outerDepth = 0): Generator<string> {
  const out: string[] = [];
  let depth = outerDepth;
  let at = 0;
  const newline = (): string => (depth > INDENTED_DEPTH_MAX ? "" : `\n${indent.repeat(depth)}`);
  while (at < compact.length) {
    if (out.length >= PART_PIECES) yield out.splice(0).join("");
    const mark = compact[at] as string;
    if (mark === '"') {
      const end = endOfString(compact, at);
      out.push(compact.slice(at, end));
      at = end;
      continue;
    }
    const next = compact[at + 1];
    if ((mark === "{" && next === "}") || (mark === "[" && next === "]")) {
      out.push(mark, next);
      at += 2;
      continue;
    }
    if (mark === "{" || mark === "[") {
      depth++;
      out.push(mark, newline());
    } else if (mark === "}" || mark === "]") {
      const isInline = depth-- > INDENTED_DEPTH_MAX;
      out.push(isInline ? "" : newline(), mark);
    } else if (mark === ",") out.push(mark, newline());
    else out.push(mark === ":" ? ": " : mark);
    at++;
  }
  yield out.join("");
}

function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at + 1;
}
