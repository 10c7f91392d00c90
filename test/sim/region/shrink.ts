import type { RegionResult } from "./run.ts";
import type { Shrinkable } from "./scenario.ts";

const ATTEMPTS_MAX = 100;

/**
 * Finds a smaller scenario that fails the same check. It first tries to remove conditions, then kinds of faults, then
 * single steps, and then shortens the time.
 */
export async function shrinkScenario<Scenario extends Shrinkable>(
  whole: Scenario,
  oracle: string,
  run: (scenario: Scenario) => Promise<RegionResult>,
): Promise<{ readonly scenario: Scenario; readonly attempts: number }> {
  let scenario = whole;
  let attempts = 0;
  const accepts = async (change: Partial<Shrinkable>): Promise<boolean> => {
    if (attempts === ATTEMPTS_MAX) return false;
    attempts++;
    const candidate = { ...scenario, ...change };
    if ((await run(candidate)).failure?.oracle === oracle) scenario = candidate;
    return scenario === candidate;
  };
  for (const condition of whole.conditions)
    await accepts({ conditions: scenario.conditions.filter((each) => each !== condition) });
  for (const kind of new Set(whole.faults.map((fault) => fault.kind)))
    await accepts({ faults: scenario.faults.filter((fault) => fault.kind !== kind) });
  for (const list of ["faults", "chores"] as const)
    for (const size of [4, 1])
      for (let from = 0; from < scenario[list].length; )
        if (!(await accepts({ [list]: scenario[list].toSpliced(from, size) }))) from += size;
  while (scenario.hostileMs > 1000 && (await accepts({ hostileMs: Math.round(scenario.hostileMs * 0.7) })));
  return { scenario, attempts };
}
