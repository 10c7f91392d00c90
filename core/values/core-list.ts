/** The exclusive upper limit for the number of a core. Linux does not support more cores than this. */
const CORES_MAX = 8192;

/** Reads a list of processor cores such as `0,2-4`. Returns undefined if the string is not such a list. */
export function parseCoreList(text: string): number[] | undefined {
  const cores = new Set<number>();
  for (const part of text.trim() === "" ? [] : text.split(",")) {
    const match = /^\s*(\d+)(?:-(\d+))?\s*$/.exec(part);
    const [low, high] = [Number(match?.[1]), Number(match?.[2] ?? match?.[1])];
    if (!match || low > high || high >= CORES_MAX) return undefined;
    for (let core = low; core <= high; core++) cores.add(core);
  }
  return [...cores].sort((left, right) => left - right);
}

/** Formats a list of cores with ranges, such as `0,2-4`. */
export function formatCoreList(cores: readonly number[]): string {
  const ranges: [low: number, high: number][] = [];
  for (const core of cores.toSorted((left, right) => left - right)) {
    const last = ranges.at(-1);
    if (last && core === last[1] + 1) last[1] = core;
    else ranges.push([core, core]);
  }
  return ranges.map(([low, high]) => (low === high ? String(low) : `${low}-${high}`)).join(",");
}
