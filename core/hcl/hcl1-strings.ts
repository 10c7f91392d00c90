/** Reads the strings of HCL 1, in which `${…}` is ordinary text. */

type Read = { readonly value: string; readonly end: number } | { readonly problem: string };

const simpleEscapes: ReadonlyMap<string, string> = new Map(
  Object.entries({ a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v", "\\": "\\", '"': '"' }),
);
const numericEscape = /\\(?:([0-3][0-7]{2})|x([\da-fA-F]{2})|u([\da-fA-F]{4})|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4}))/y;
const plainRun = /[^\n][^"\\$\n]*/y;
const heredocStart = /<<(-?)([\p{L}\p{Nd}_]{1,256})\r?\n/uy;

/** Reads the string whose opening quote is at `start`. */
export function readString(text: string, start: number): Read {
  let value = "";
  let at = start + 1;
  while (text[at] !== '"') {
    const part = readPart(text, at);
    if ("problem" in part) return part;
    value += part.value;
    at = part.end;
  }
  return { value, end: at + 1 };
}

function readPart(text: string, at: number): Read {
  if (text[at] === "\\") return readEscape(text, at);
  if (text.startsWith("${", at)) return readBraces(text, at);
  plainRun.lastIndex = at;
  const value = plainRun.exec(text)?.[0];
  return value === undefined ? { problem: "The string has no closing quote." } : { value, end: plainRun.lastIndex };
}

function readEscape(text: string, at: number): Read {
  const simple = simpleEscapes.get(text[at + 1] ?? "");
  if (simple !== undefined) return { value: simple, end: at + 2 };
  numericEscape.lastIndex = at;
  const found = numericEscape.exec(text);
  if (found === null) return { problem: "The string contains an unknown escape. Write a backslash twice." };
  const [, octal, ...hexadecimal] = found;
  const code = octal === undefined ? Number.parseInt(hexadecimal.join(""), 16) : Number.parseInt(octal, 8);
  return { value: String.fromCodePoint(code), end: numericEscape.lastIndex };
}

/** Reads `${…}` verbatim. Between the braces, quotes do not end the string, and escapes are not decoded. */
function readBraces(text: string, start: number): Read {
  let depth = 0;
  for (let at = start + 1; at < text.length; at += 1) {
    if (text[at] === "{") depth += 1;
    if (text[at] === "}") depth -= 1;
    if (depth === 0) return { value: text.slice(start, at + 1), end: at + 1 };
  }
  return { problem: "The string opens a brace after a dollar sign and never closes it." };
}

/** Reads the heredoc at `start`. After `<<-`, the lines lose the indentation of the end marker if all of them have it. */
export function readHeredoc(text: string, start: number): Read {
  heredocStart.lastIndex = start;
  const [opening, hyphen, marker] = heredocStart.exec(text) ?? [];
  if (opening === undefined) return { problem: "A heredoc begins with <<NAME and a line end." };
  const closing = new RegExp(String.raw`(?<=\n)([ \t]*)${marker}(?=\r?\n|$)`, "gu");
  closing.lastIndex = start + opening.length;
  const found = closing.exec(text);
  if (found === null) return { problem: `The heredoc has no line that ends it with ${marker}.` };
  const lines = text
    .slice(start + opening.length, found.index)
    .split(/\r?\n/)
    .slice(0, -1);
  const indentation = found[1] ?? "";
  const removed = hyphen === "-" && lines.every((line) => line.startsWith(indentation)) ? indentation.length : 0;
  return { value: lines.map((line) => `${line.slice(removed)}\n`).join(""), end: closing.lastIndex };
}
