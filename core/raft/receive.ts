import { assert, unreachable } from "#core/base";
import { handleTimeoutNow, handleVoteRequest, handleVoteResponse } from "./election.ts";
import { handleAppendRequest, handleHeartbeat } from "./following.ts";
import { whyImpossible } from "./impossible.ts";
import type { Leadership } from "./leadership.ts";
import { handleHeartbeatResponse, handleSnapshotResponse } from "./leading.ts";
import type {
  AppendRequest,
  AppendResponse,
  Heartbeat,
  HeartbeatResponse,
  Message,
  SnapshotChunk,
  SnapshotResponse,
} from "./message.ts";
import { handleAppendResponse } from "./replication.ts";
import { becomeFollower } from "./roles.ts";
import type { Server } from "./server.ts";
import { handleSnapshotChunk } from "./snapshot-receiving.ts";

/** Handles a message from another server. Messages that are impossible or addressed to someone else are dropped. */
export function receive(server: Server, message: Message): void {
  if (message.to !== server.id) return;
  const reason = whyImpossible(server, message);
  if (reason !== undefined) {
    const { reportImpossible } = server.options;
    assert(reportImpossible !== undefined, `a message from ${message.from} is impossible, because ${reason}`);
    return reportImpossible(message.from, reason);
  }
  switch (message.type) {
    case "vote-request":
      return handleVoteRequest(server, message);
    case "vote-response":
      return handleVoteResponse(server, message);
    case "timeout-now":
      return handleTimeoutNow(server, message.term);
    case "append-request":
    case "heartbeat":
    case "snapshot-chunk":
      return receiveFromLeader(server, message);
    case "append-response":
    case "heartbeat-response":
    case "snapshot-response":
      return receiveFromFollower(server, message);
    default:
      return unreachable(message, "raft message");
  }
}

type FromLeader = AppendRequest | Heartbeat | SnapshotChunk;

/**
 * Follows the sender if its term is current (paper §5.2). A sender with an older term gets this server's term in the
 * answer, so that a deposed leader learns that it is no longer the leader (paper §5.1).
 */
function receiveFromLeader(server: Server, message: FromLeader): void {
  if (message.term < server.term) {
    const { id: from, term } = server;
    return server.sendAfterHardState({ type: "heartbeat-response", from, to: message.from, term, round: 0 });
  }
  if (message.term > server.term || server.role !== "follower" || server.leader !== message.from)
    becomeFollower(server, message.term, message.from);
  server.heardMs = server.nowMs;
  server.resetElectionTimer();
  if (message.type === "append-request") handleAppendRequest(server, message);
  else if (message.type === "heartbeat") handleHeartbeat(server, message);
  else handleSnapshotChunk(server, message);
}

type FromFollower = AppendResponse | HeartbeatResponse | SnapshotResponse;

/** Handles an answer, which counts only if this server still leads in the term in which it asked. */
function receiveFromFollower(server: Server, message: FromFollower): void {
  if (message.term > server.term) return becomeFollower(server, message.term, undefined);
  if (message.term < server.term || server.leadership === undefined) return;
  dispatch(server, server.leadership, message);
}

function dispatch(server: Server, leadership: Leadership, message: FromFollower): void {
  if (message.type === "append-response") handleAppendResponse(server, leadership, message);
  else if (message.type === "heartbeat-response") handleHeartbeatResponse(server, leadership, message);
  else handleSnapshotResponse(server, leadership, message);
}
