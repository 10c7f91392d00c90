import type { Store } from "#core/store";
import { Overviews } from "#federation/overview";
import type { Regions } from "#federation/region";
import { readOverview, YieldQueue } from "#server/http";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";
import { nameOfRules } from "./sharing-part.ts";

/** Creates the service that exchanges overviews with the other regions, and gives it this region's state to read. */
export function openOverviews(
  settings: AgentOptions["settings"],
  regions: Regions,
  state: { readonly store: Store },
  { clock, timers, random, logger }: Pick<Machine, "clock" | "timers" | "random" | "logger">,
): Overviews {
  const turns = new YieldQueue();
  return new Overviews({
    regions,
    read: (name) => readOverview(state.store, name),
    rules: () => nameOfRules(settings, state.store),
    nextTurn: () => turns.next(),
    clock,
    timers,
    random,
    logger: logger.child("overview"),
  });
}
