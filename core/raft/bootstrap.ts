import { type Configuration, encodeConfiguration } from "./configuration.ts";
import type { RecoveredState } from "./options.ts";
import type { Server } from "./server.ts";

/**
 * Returns the state with which a new cluster begins: one configuration entry at index 1 of term 1. Every founding
 * server starts from the same configuration, byte for byte; a server that joins starts empty and learns it from its
 * leader.
 */
export function bootstrap(configuration: Configuration): RecoveredState {
  return {
    hardState: { term: 1, vote: undefined, mustReach: 0 },
    snapshot: undefined,
    entries: [{ index: 1, term: 1, kind: "configuration", data: encodeConfiguration(configuration) }],
  };
}

/** Gives a running server the first entry, unless it has already received that entry from a leader. */
export function beginLog(server: Server, configuration: Configuration): void {
  if (server.log.lastIndex > 0) return;
  const { entries, hardState } = bootstrap(configuration);
  if (server.term === 0) server.setTerm(hardState.term, undefined);
  server.log.append(entries);
  for (const entry of entries) server.configurations.append(entry);
  server.persist({ entries });
}
