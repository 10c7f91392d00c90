import type { Timers } from "#core/base";
import type { ServerConnections } from "./connection.ts";

/** The time for which the chosen server may connect before others are tried beside it. */
const HEAD_START_MS = 300;
/** Two of five servers may be silent, each under a name and an address. This many others include a working one. */
const RIVALS_MAX = 4;

interface Search {
  readonly chosen: ServerConnections;
  readonly others: readonly string[];
  readonly connect: (address: string) => ServerConnections;
  readonly timers: Timers;
  /** Receives the open connection to a server that has answered before the chosen one. */
  readonly found: (connections: ServerConnections) => void;
}

/**
 * Tries other servers while the chosen one has not accepted its connection. A node that has just waited for one silent
 * server has only seconds left until it counts as down, so it cannot wait for a second one.
 */
export function findFasterServer({ chosen, others, connect, timers, found }: Search): void {
  if (!chosen.connected) return;
  const rivals = new Set<ServerConnections>();
  const end = (): void => {
    timer.cancel();
    for (const rival of rivals) rival.close();
    rivals.clear();
  };
  const attempt = async (rival: ServerConnections): Promise<void> => {
    rivals.add(rival);
    if (!(await rival.connected?.()) || !rivals.delete(rival)) return;
    end();
    found(rival);
  };
  const timer = timers.after(HEAD_START_MS, () => {
    for (const address of others.slice(0, RIVALS_MAX)) void attempt(connect(address));
  });
  void chosen.connected().then(end);
}
