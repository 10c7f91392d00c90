import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { type AgentShare, callerOf, CallerQuota, callerShares } from "#core/api";

/** The address of the connections through which the Task API reaches the API of its agent. */
export const TASKS_CALLER = "tasks";

/** Opens a connection to a server's HTTP API on behalf of a request. Returns undefined if there is no server. */
export type ToServer = (request: IncomingMessage) => Duplex | undefined;

/**
 * Divides the callers of a client among the shares that a server grants it. An address gets the share that is least in
 * use, and keeps it while it has open requests, so that it can fill only that one.
 */
export function inShares(connect: (share: AgentShare) => Duplex | undefined): ToServer {
  const [byCaller, byShare] = [new CallerQuota(Number.POSITIVE_INFINITY), new CallerQuota(Number.POSITIVE_INFINITY)];
  const assigned = new Map<string, AgentShare>();
  const leastUsed = (): AgentShare =>
    callerShares.reduce((least, share) => (byShare.held(share) < byShare.held(least) ? share : least));
  return ({ socket }) => {
    const caller = callerOf(socket);
    if (caller === TASKS_CALLER) return connect("tasks");
    const share = assigned.get(caller) ?? leastUsed();
    const server = connect(share);
    if (!server) return undefined;
    assigned.set(caller, share);
    byCaller.take(caller);
    byShare.take(share);
    return server.once("close", () => {
      byCaller.release(caller);
      byShare.release(share);
      if (byCaller.held(caller) === 0) assigned.delete(caller);
    });
  };
}
