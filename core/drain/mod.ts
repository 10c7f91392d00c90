/**
 * Decides which allocations leave the nodes that are being drained, and when. The caller passes in the time, and
 * everything else is read from the state, so that a new leader can continue where the previous one stopped.
 */
export { Drainer } from "./drainer.ts";
