/**
 * Decides how a job is rolled out across regions: whether a submission becomes a rollout, when it is a region's turn,
 * and what a failure elsewhere means for it. docs/decisions/0130-regions-take-turns.md explains the protocol.
 */
export { answerTo, type Exchange, exchangesOf, commandToLearn, commandsAfterAnswer, progressOf } from "./exchange.ts";
export { isCollectable } from "./garbage.ts";
export { type Inspection, type JobWish, rolloutMessages, type SyncAnswer, type SyncRequest } from "./messages.ts";
export type { RegionCredential, VettedJob } from "./messages.ts";
export { inspectionOf, type Proposal, proposalOf, refusedBy, regionsToAsk, type Survey } from "./proposal.ts";
export type { RolloutAccepted, RolloutRequest } from "./request.ts";
export { awaitedRegions, mustFollowFailedPeer, nextTurnStep, type RolloutWriting } from "./turns.ts";
