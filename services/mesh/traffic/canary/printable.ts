const LENGTH_MAX = 200;

/** Makes untrusted text safe to print on a terminal: control characters become spaces, and long text is shortened. */
export function shown(text: string): string {
  const plain = text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ").trim();
  return plain.length > LENGTH_MAX ? `${plain.slice(0, LENGTH_MAX - 1)}…` : plain;
}

/** Returns the last line that is not blank. */
export function lastLine(text: string): string {
  return shown(text.split("\n").findLast((line) => line.trim() !== "") ?? "");
}
