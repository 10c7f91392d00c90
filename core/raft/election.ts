import type { ServerId } from "./entry.ts";
import type { VoteRequest, VoteResponse } from "./message.ts";
import { Tally } from "./quorum.ts";
import { openTerm } from "./replication.ts";
import { becomeFollower, becomeLeader } from "./roles.ts";
import type { Server } from "./server.ts";

/**
 * Normally only voters of the latest configuration campaign. A server that this configuration demotes may campaign too
 * until the configuration is committed, because it may hold the only copy of the entry that demotes it, and then nobody
 * else could win (thesis §4.2.2). After a restart a server does not know what is committed, so it may campaign
 * needlessly; the pre-vote keeps that from disturbing a working cluster. A server that lost acknowledged entries never
 * campaigns.
 */
function mayCampaign(server: Server): boolean {
  const { configurations, id, commitIndex } = server;
  if (server.mustReach > 0) return false;
  if (configurations.isVoter(id)) return true;
  return configurations.index > commitIndex && configurations.previousVoters.includes(id);
}

/**
 * Starts a campaign because no leader was heard in time (paper §5.2). The server no longer assumes that it has a
 * leader.
 */
export function electionTimeout(server: Server): void {
  server.resetElectionTimer();
  server.leader = undefined;
  if (mayCampaign(server)) beginPreVote(server);
  else becomeFollower(server, server.term, undefined);
}

/**
 * Campaigns early if the leader's connection has closed, which usually means that the leader died. All followers notice
 * at the same moment, so they campaign in turn to avoid a split vote. If only one connection has failed, the other
 * servers still hear the leader and refuse the pre-vote.
 */
export function handleDisconnection(server: Server, from: ServerId): void {
  if (server.role !== "follower" || server.leader !== from) return;
  const turn = server.configurations.voters.filter((id) => id !== from && id < server.id).length;
  const delayMs = (0.5 + 2 * turn) * server.options.timing.heartbeatMs;
  server.leader = undefined;
  server.electionAtMs = Math.min(server.electionAtMs, server.nowMs + delayMs);
}

/**
 * Asks the others whether this server could win an election, before it disturbs them by raising the term (thesis §9.6).
 */
function beginPreVote(server: Server): void {
  server.role = "pre-candidate";
  server.campaign = { round: server.campaign.round + 1, tally: new Tally(), ownVoteEpoch: 0 };
  server.campaign.tally.record(server.id, true);
  if (server.campaign.tally.isWon(server.configurations.voters)) beginElection(server, false);
  else askForVotes(server, true, false);
}

/**
 * Raises the term, votes for itself, and asks the others for their votes (paper §5.2). The requests leave only once
 * this server's own vote is durable.
 */
function beginElection(server: Server, transfer: boolean): void {
  server.setTerm(server.term + 1, server.id);
  server.role = "candidate";
  server.leader = undefined;
  server.saveHardState();
  const round = server.campaign.round + 1;
  server.campaign = { round, tally: new Tally(), ownVoteEpoch: server.writes.epoch };
  askForVotes(server, false, transfer);
}

function askForVotes(server: Server, preVote: boolean, transfer: boolean): void {
  for (const to of server.configurations.voters) {
    if (to === server.id) continue;
    const request: VoteRequest = {
      type: "vote-request",
      from: server.id,
      to,
      term: preVote ? server.term + 1 : server.term,
      preVote,
      round: server.campaign.round,
      lastIndex: server.log.lastIndex,
      lastTerm: server.log.lastTerm,
      transfer,
    };
    server.sendAfterWrites(request);
  }
}

/** Counts the candidate's own vote once it is on disk, as with every other vote. */
export function countOwnVote(server: Server): void {
  const { tally, ownVoteEpoch } = server.campaign;
  if (server.role !== "candidate" || tally.has(server.id) || !server.writes.isDurable(ownVoteEpoch)) return;
  tally.record(server.id, true);
  settleElection(server);
}

function settleElection(server: Server): void {
  const { voters } = server.configurations;
  if (server.campaign.tally.isWon(voters)) openTerm(server, becomeLeader(server));
  else if (server.campaign.tally.isLost(voters)) becomeFollower(server, server.term, undefined);
}

export function handleVoteRequest(server: Server, request: VoteRequest): void {
  if (request.preVote) answerPreVote(server, request);
  else if (request.transfer || !hearsLeader(server)) answerVote(server, request);
}

/**
 * Whether this server has heard from a leader within the election timeout. If so, it does not help to depose that
 * leader (thesis §4.2.3). This is always true on the leader itself, because it steps down when it loses its quorum.
 * Checking `server.leader` alone is not enough, because that leader may have been silent for a long time.
 */
function hearsLeader(server: Server): boolean {
  if (server.role === "leader") return true;
  return server.leader !== undefined && server.nowMs - server.heardMs < server.electionMs;
}

/** Answers a pre-vote. Granting one promises nothing, so nothing has to be stored first. */
function answerPreVote(server: Server, request: VoteRequest): void {
  const granted =
    request.term > server.term &&
    !hearsLeader(server) &&
    server.mustReach === 0 &&
    isCandidateUpToDate(server, request);
  server.sendAfterHardState(voteResponse(server, request, granted, granted ? request.term : server.term));
}

function isCandidateUpToDate(server: Server, request: VoteRequest): boolean {
  return server.log.isUpToDate(request.lastIndex, request.lastTerm);
}

/**
 * Answers a vote request (paper §5.2, §5.4.1). A server votes once in a term, and only for a candidate whose log is at
 * least as up to date as its own. The answer leaves only once the vote is durable.
 */
function answerVote(server: Server, request: VoteRequest): void {
  if (request.term > server.term) becomeFollower(server, request.term, undefined);
  const granted = request.term === server.term && mayVoteFor(server, request);
  if (granted) {
    becomeFollower(server, request.term, undefined);
    server.setTerm(request.term, request.from);
    server.resetElectionTimer();
  }
  server.sendAfterHardState(voteResponse(server, request, granted, server.term));
}

function mayVoteFor(server: Server, request: VoteRequest): boolean {
  if (server.mustReach > 0) return false;
  return (server.vote === undefined || server.vote === request.from) && isCandidateUpToDate(server, request);
}

function voteResponse(server: Server, request: VoteRequest, granted: boolean, term: number): VoteResponse {
  const { preVote, round, from: to } = request;
  return { type: "vote-response", from: server.id, to, term, preVote, round, granted };
}

export function handleVoteResponse(server: Server, response: VoteResponse): void {
  const isGrantedPreVote = response.preVote && response.granted;
  if (response.term > server.term && !isGrantedPreVote) {
    becomeFollower(server, response.term, undefined);
    return;
  }
  if (!belongsToCampaign(server, response)) return;
  server.campaign.tally.record(response.from, response.granted);
  if (!response.preVote) settleElection(server);
  else if (server.campaign.tally.isWon(server.configurations.voters)) beginElection(server, false);
}

/**
 * An answer counts only for the campaign that asked: the kind of vote, the round and the term must match, and this
 * server must still have the role in which it asked.
 */
function belongsToCampaign(server: Server, response: VoteResponse): boolean {
  if (response.round !== server.campaign.round) return false;
  if (response.preVote)
    return server.role === "pre-candidate" && (!response.granted || response.term === server.term + 1);
  return server.role === "candidate" && response.term === server.term;
}

/**
 * Starts an election at once because the leader asked this server to take over (thesis §3.10). There is no pre-vote,
 * and the other servers may grant their vote even though they still hear the old leader.
 */
export function handleTimeoutNow(server: Server, term: number): void {
  if (term !== server.term || server.role === "leader" || !mayCampaign(server)) return;
  server.resetElectionTimer();
  beginElection(server, true);
}
