import type { Timers } from "#core/base";
import { methods } from "#core/rpc";
import type { ServerConnections } from "./connection.ts";
import { ServerStream } from "./server-stream.ts";

/** The time for which the chosen server may connect before others are tried beside it. */
const HEAD_START_MS = 300;
/** Two of five servers may be silent, each under a name and an address. This many others include a working one. */
const RIVALS_MAX = 4;

interface Search {
  readonly chosen: ServerConnections;
  readonly others: readonly string[];
  /** The addresses that this search, or an earlier one for the same connection, is trying. */
  readonly underway: Set<string>;
  readonly connect: (address: string) => ServerConnections;
  readonly region: string;
  /**
   * Whether a server must also show that it reaches the leader. This costs the leader a stream for each candidate, so it
   * is skipped for a node whose idle stream has ended, as most do at an election.
   */
  readonly needsLeader: boolean;
  readonly timers: Timers;
  readonly signal: AbortSignal;
  /** Receives the open connection to a server that has answered before the chosen one. */
  readonly found: (connections: ServerConnections) => void;
}

/**
 * Tries other servers while the chosen one has not answered. A node that has just waited for one silent server
 * has only seconds left until it counts as down, so it cannot wait for a second one.
 */
export function findFasterServer(search: Search): void {
  const { chosen, others, underway, connect, timers, found } = search;
  if (!chosen.connected) return;
  const rivals = new Set<ServerConnections>();
  const ended = new AbortController();
  const signal = AbortSignal.any([search.signal, ended.signal]);
  const works = async (server: ServerConnections): Promise<boolean> =>
    (await server.connected?.()) === true && (!search.needsLeader || reachesLeader(server, { ...search, signal }));
  const end = (): void => {
    ended.abort();
    timer.cancel();
    for (const rival of rivals) rival.close();
    rivals.clear();
  };
  const attempt = async (rival: ServerConnections): Promise<void> => {
    rivals.add(rival);
    underway.add(rival.address);
    const hasAnswered = await works(rival);
    underway.delete(rival.address);
    if (!rivals.delete(rival)) return;
    if (!hasAnswered) return rival.close();
    end();
    found(rival);
  };
  const timer = timers.after(HEAD_START_MS, () => {
    const idle = others.filter((address) => !underway.has(address));
    for (const address of idle.slice(0, RIVALS_MAX)) void attempt(connect(address));
  });
  void works(chosen).then(end);
}

/** Sends an empty request. Only the leader reads the requests of nodes, so its refusal proves that it can be reached. */
async function reachesLeader(server: ServerConnections, { region, timers, signal }: Search): Promise<boolean> {
  if (signal.aborted) return false;
  const hooks = { told() {}, ended() {}, taken() {} };
  const stream = new ServerStream(
    server.control(methods.nodeStream),
    { address: server.address, region, timers },
    hooks,
  );
  const answer = await stream.call({}, signal);
  stream.close();
  return !answer.ok && answer.failure.code === "bad_request";
}
