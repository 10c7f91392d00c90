/** Quotes a word of a suggested command, unless a shell would read it unchanged anyway. */
export function shellWord(text: string): string {
  return /^[\w./:@%+=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
