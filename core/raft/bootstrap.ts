import { type Configuration, encodeConfiguration } from "./configuration.ts";
import { packEntries } from "./entry-run.ts";
import type { RecoveredState } from "./options.ts";
import type { Server } from "./server.ts";

/**
 * Returns the state with which a new cluster begins: one configuration entry of term 1. Every founding server starts
 * from the same configuration, byte for byte; a server that joins starts empty and learns it from its leader. The entry
 * has index 1, or follows a `snapshot` of term 1 that has no members and is the same on all founders.
 */
export function bootstrap(configuration: Configuration, snapshot?: RecoveredState["snapshot"]): RecoveredState {
  const index = (snapshot?.index ?? 0) + 1;
  return {
    hardState: { term: 1, vote: undefined, mustReach: 0 },
    snapshot,
    entries: [{ index, term: 1, kind: "configuration", data: encodeConfiguration(configuration) }],
  };
}

/** Gives a running server the first entry, unless it has already received that entry from a leader. */
export function beginLog(server: Server, configuration: Configuration): void {
  if (server.configurations.current.members.length > 0) return;
  const { entries, hardState } = bootstrap(configuration, server.snapshot);
  if (server.term === 0) server.setTerm(hardState.term, undefined);
  const runs = packEntries(entries);
  server.append(runs);
  server.persist({ runs });
}
