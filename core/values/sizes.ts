const UNITS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    "": 1,
    b: 1,
    k: 1e3,
    kb: 1e3,
    kib: 1024,
    m: 1e6,
    mb: 1e6,
    mib: 1024 ** 2,
    g: 1e9,
    gb: 1e9,
    gib: 1024 ** 3,
    t: 1e12,
    tb: 1e12,
    tib: 1024 ** 4,
  }),
);

/** Reads a size such as `1M`, `512k` or `2 MiB`. The result is undefined if the string is not a size. */
export function parseBytes(text: string): number | undefined {
  const match = /^\s*(\d+(?:\.\d+)?)\s*(?!\s)([a-zA-Z]*)\s*$/.exec(text);
  const unit = UNITS.get(match?.[2]?.toLowerCase() ?? "?");
  return match && unit !== undefined ? Math.floor(Number(match[1]) * unit) : undefined;
}
