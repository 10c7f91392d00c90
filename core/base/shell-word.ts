import { utf8Encode } from "./bytes.ts";

/** Matches runs of ordinary characters, and each other character by itself. */
const PIECE = /(?<plain>(?:\n|[^'\\\p{Cc}\p{Bidi_Control}])+)|[^]/gu;

/** Quotes a word of a suggested command, unless a shell would read it unchanged anyway. */
export function shellWord(text: string): string {
  if (/^[\w./:@%+=-]+$/.test(text)) return text;
  return text.replace(PIECE, (piece, plain?: string) => (plain ? `'${plain}'` : escaped(piece))) || "''";
}

/**
 * Quotes do not protect these characters. In fish, a backslash can escape the closing quote. A terminal treats a pasted
 * control character as a key, so Ctrl-C would discard the opening quote and let the rest run as a command.
 */
function escaped(character: string): string {
  if (character === "'" || character === "\\") return `\\${character}`;
  const bytes = [...utf8Encode(character)].map((byte) => `\\${byte.toString(8).padStart(3, "0")}`);
  return `"$(printf '${bytes.join("")}')"`;
}
