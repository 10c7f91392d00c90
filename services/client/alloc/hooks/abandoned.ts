import { ok, type Result } from "#core/base";
import type { UndoContext } from "./contract.ts";
import { HookRunner } from "./hook-runner.ts";
import { HookJournal } from "./journal.ts";
import { hookList } from "./list.ts";

export function openHooks(stateDirectory: string, context: UndoContext): Result<HookRunner> {
  const journal = HookJournal.open(stateDirectory, context.allocId, context.logger);
  return journal.ok ? ok(new HookRunner(hookList, journal.value, context)) : journal;
}

/**
 * Undoes the hooks of allocations that have no runner, because their state was damaged or their agent will not return.
 * Returns false if something could not be undone. The allocations' files must then stay, because a volume may still be
 * mounted among them.
 */
export async function undoAbandoned(
  stateDirectory: string,
  context: Omit<UndoContext, "allocId">,
  isAbandoned: (allocId: string) => boolean = () => true,
): Promise<boolean> {
  let isClean = true;
  for (const allocId of HookJournal.allocIds(stateDirectory)) {
    if (!isAbandoned(allocId)) continue;
    const hooks = openHooks(stateDirectory, { ...context, allocId });
    const undone = hooks.ok ? await hooks.value.undo("removal") : hooks;
    if (!undone.ok) context.logger.log("warn", `cannot clean up after ${allocId}: ${undone.failure.message}`);
    isClean &&= undone.ok;
  }
  return isClean;
}
