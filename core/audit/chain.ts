/** Returns the SHA-256 of a string in hexadecimal. */
export type Digest = (text: string) => string;

/** Identifies a line, and through its hash also all lines before it. */
export interface ChainLink {
  readonly sequence: number;
  readonly hash: string;
}

export const CHAIN_START: ChainLink = { sequence: 0, hash: "0".repeat(64) };

const LINE = /^(\{"sequence":(\d{1,15}),.*"previous":"([\da-f]{64})"),"hash":"([\da-f]{64})"\}$/s;

/**
 * Builds the line that follows `last`. Its hash covers the text of the line up to the hash, not the parsed values, so
 * no canonical form of JSON is needed.
 */
export function chainLine(last: ChainLink, fields: object, digest: Digest): ChainLink & { readonly line: string } {
  const sequence = last.sequence + 1;
  const content = JSON.stringify({ sequence, ...fields, previous: last.hash }).slice(0, -1);
  const hash = digest(content);
  return { sequence, hash, line: `${content},"hash":"${hash}"}` };
}

/** Reads a line without checking its hash. */
export function linkOf(
  line: string,
): (ChainLink & { readonly previous: string; readonly content: string }) | undefined {
  const [, content, sequence, previous = "", hash = ""] = LINE.exec(line) ?? [];
  return content === undefined ? undefined : { sequence: Number(sequence), hash, previous, content };
}

export function rotatedName(activeName: string, number: number): string {
  return `${activeName}.${String(number).padStart(9, "0")}`;
}

/** Picks the rotated files of a log from the names in its folder, the oldest first. */
export function rotatedFiles(activeName: string, names: readonly string[]): { name: string; number: number }[] {
  return names
    .map((name) => ({ name, number: Number(name.slice(activeName.length + 1)) }))
    .filter(({ name, number }) => Number.isInteger(number) && name === rotatedName(activeName, number))
    .toSorted((left, right) => left.number - right.number);
}
