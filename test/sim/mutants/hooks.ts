import type { LoadHook } from "node:module";
import type { Mutant } from "./mutant.ts";

type Patch = Pick<Mutant, "name" | "file" | "from" | "to">;

const patches: Patch[] = [];

export function initialize(data: readonly Patch[]): void {
  patches.push(...data);
}

/** Changes the files that the mutants name. If a search string does not occur exactly once, the run fails. */
export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  const own = patches.filter(({ file }) => url.endsWith(`/dist/${file}`));
  if (own.length === 0) return loaded;
  const source = Buffer.from(loaded.source as Uint8Array).toString();
  return { ...loaded, source: own.reduce(patched, source), shortCircuit: true };
};

function patched(source: string, { name, file, from, to }: Patch): string {
  const count = source.split(from).length - 1;
  if (count !== 1) throw new Error(`mutant ${name} matches ${count} times in ${file}`);
  return source.replace(from, () => to);
}
