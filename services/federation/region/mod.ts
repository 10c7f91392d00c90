/** The regions that this server knows, and the messages between their leaders. */
export { RegionMessenger } from "./messenger.ts";
export { RegionStreams } from "./region-streams.ts";
export type { MessageHandler, RegionMessage, Regions, SendOptions } from "./regions.ts";
