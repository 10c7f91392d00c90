import { join } from "node:path";
import type { AgentProcess } from "./agent-process.ts";
import { checkout } from "./checkout.ts";

/** The entry point of an agent that knows one more type of log entry than this checkout. */
export const nextAgent = join(checkout, "dist/test/support/next-agent-main.js");

/** Lets the leader, which must be a `nextAgent`, write an entry of that type. */
export function writeNewEntryType(agent: AgentProcess): Promise<unknown> {
  const settings = { LastContactThreshold: "10s", MaxTrailingLogs: 250 };
  return agent.call("/v1/operator/autopilot/configuration", settings);
}
