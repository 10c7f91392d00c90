/** The regions that this server knows, and the messages between their leaders. */
export type { MessageHandler, RegionMessage, Regions, SendOptions } from "./regions.ts";
