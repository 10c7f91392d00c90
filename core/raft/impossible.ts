import { entriesMissing, isPreviousKnown } from "./following.ts";
import type { AppendRequest, Message } from "./message.ts";
import type { Server } from "./server.ts";

/**
 * No server misses this many elections. The limit is relative, because a single message could raise the term to a fixed
 * limit, and no election could follow.
 */
const TERM_STEP_MAX = 2 ** 32;
/** This leaves room for the entries after a snapshot, because an index must fit into 53 bits. */
const SNAPSHOT_INDEX_MAX = 2 ** 52;

/**
 * Says why no correct server can have sent a message, or returns undefined if one can. It relies on `decodeFrame` to
 * have checked the entries against each other.
 */
export function whyImpossible(server: Server, message: Message): string | undefined {
  if (message.from === server.id) return "its sender has the ID of this server";
  if (message.term < server.term) return undefined;
  if (message.term - server.term > TERM_STEP_MAX) return "its term is too far ahead";
  if (server.role === "leader" && message.term === server.term) return whyImpossibleForLeader(server, message);
  if (message.type === "append-request" && lowersTerm(server, message))
    return "its entries have an older term than those before them";
  if (message.type !== "snapshot-chunk") return undefined;
  const { term, index } = message.snapshot;
  return term > message.term || index > SNAPSHOT_INDEX_MAX ? "its snapshot is too far ahead" : undefined;
}

function whyImpossibleForLeader(server: Server, message: Message): string | undefined {
  // A term has only one leader (paper §5.2, election safety).
  if (message.type === "append-request" || message.type === "heartbeat" || message.type === "snapshot-chunk")
    return "its sender claims to lead in the same term as this server";
  if (message.type === "append-response" && message.accepted && message.matchIndex > server.log.lastIndex)
    return "it confirms entries that the leader does not have";
  return undefined;
}

/** A follower does not compare the terms of committed entries, so `previousTerm` alone does not rule this out. */
function lowersTerm(server: Server, request: AppendRequest): boolean {
  const first = isPreviousKnown(server, request) ? entriesMissing(server, request)[0] : undefined;
  return first !== undefined && first.term < (server.log.termAt(first.firstIndex - 1) ?? 0);
}
