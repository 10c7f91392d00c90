import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The number of steps of a recorded case that passed. */
export interface CaseResult {
  readonly passed: number;
  readonly total: number;
  readonly failure: string | undefined;
}

export type Ledger = Record<string, readonly [passed: number, total: number]>;

const folder = join(import.meta.dirname, "../lists");

/** Reads the list in the repository that says how many steps of each case pass. */
export function readLedger(kind: "api" | "cli" | "plan"): Ledger {
  return JSON.parse(readFileSync(join(folder, `${kind}-steps.json`), "utf8")) as Ledger;
}

export function writeLedger(kind: "api" | "cli" | "plan", ledger: Ledger): void {
  const lines = Object.entries(ledger)
    .toSorted(([left], [right]) => (left < right ? -1 : 1))
    .map(([name, [passed, total]]) => `  ${JSON.stringify(name)}: [${passed}, ${total}]`);
  writeFileSync(join(folder, `${kind}-steps.json`), `{\n${lines.join(",\n")}\n}\n`);
}

/** Runs all named cases, at most `atOnce` of them concurrently. */
export async function runAll(
  names: readonly string[],
  atOnce: number,
  run: (name: string) => Promise<CaseResult>,
): Promise<Map<string, CaseResult>> {
  const results = new Map<string, CaseResult>();
  const pending = [...names];
  const lane = async (): Promise<void> => {
    for (let name = pending.shift(); name !== undefined; name = pending.shift()) results.set(name, await run(name));
  };
  await Promise.all(Array.from({ length: atOnce }, lane));
  return results;
}

/** Repeats cases that passed fewer steps than before, one at a time, because a busy machine can make a step fail. */
export async function runAgain(
  ledger: Ledger,
  results: Map<string, CaseResult>,
  run: (name: string) => Promise<CaseResult>,
): Promise<void> {
  for (const [name, first] of results) {
    if (first.passed >= (ledger[name]?.[0] ?? 0)) continue;
    const second = await run(name);
    if (second.passed > first.passed) results.set(name, second);
  }
}

/** Returns the cases that pass fewer steps than the ledger records (`worse`), and those that pass more (`better`). */
export function compare(
  ledger: Ledger,
  results: ReadonlyMap<string, CaseResult>,
): { readonly worse: string[]; readonly better: string[] } {
  const worse: string[] = [];
  const better: string[] = [];
  for (const [name, { passed, total, failure }] of results) {
    const known = ledger[name]?.[0] ?? -1;
    if (passed < known) worse.push(`${name}: ${passed} of ${total} steps, ${known} before; ${failure}`);
    if (passed > known) better.push(`${name}: ${passed} of ${total} steps, the list says ${known}`);
  }
  for (const name of Object.keys(ledger))
    if (!results.has(name)) worse.push(`${name}: the list names a case that does not exist`);
  return { worse, better };
}

export function countLine(kind: string, results: ReadonlyMap<string, CaseResult>): string {
  const all = [...results.values()];
  const steps = all.reduce((sum, result) => sum + result.passed, 0);
  const total = all.reduce((sum, result) => sum + result.total, 0);
  const complete = all.filter((result) => result.passed === result.total).length;
  return `${kind}: ${complete} of ${all.length} cases complete, ${steps} of ${total} steps`;
}
