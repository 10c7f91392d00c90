/** Moves objects between two clusters through the API that Drover shares with Nomad. `core/moving` makes the decisions. */
export { runMove } from "./run-move.ts";
