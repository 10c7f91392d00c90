/** Says whether a name matches a pattern in which `*` stands for any characters. It never backtracks. */
export function matchesGlob(name: string, glob: string): boolean {
  const [first, ...rest] = glob.split("*") as [string, ...string[]];
  if (rest.length === 0) return name === glob;
  if (!name.startsWith(first)) return false;
  const last = rest.pop() as string;
  let at = first.length;
  for (const part of rest) {
    const found = name.indexOf(part, at);
    if (found === -1) return false;
    at = found + part.length;
  }
  return name.length - last.length >= at && name.endsWith(last);
}
