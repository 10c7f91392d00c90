/** Moves the ephemeral disk of an allocation to its replacement on another node. See docs/storage.md. */
export { Disks } from "./disks.ts";
export { fetchDisk, stagingOf } from "./fetch.ts";
export type { Received } from "./receive.ts";
