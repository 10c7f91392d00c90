import type { Command } from "#cli/shell";
import { agentFlags, printLog } from "./print-log.ts";

export const command: Command = {
  path: ["monitor"],
  summary: "Stream logs from an agent",
  usage: "[options]",
  help: "Follows the log of an agent until Ctrl-C. The level may be lower than the one that the agent writes.\n`monitor export` reads its log file or its journal.",
  usesApi: true,
  flags: [
    { name: "json", type: "bool", help: "Prints each line as JSON." },
    {
      name: "log-level",
      type: "text",
      value: "level",
      help: "The lowest level to show: trace, debug, info, warn or error. Default info.",
    },
    ...agentFlags,
    { name: "tail", type: "int", value: "count", help: "Begins with this many of the latest lines, at most 1000." },
  ],
  run(context) {
    const { flags } = context;
    const query = { log_level: flags.text("log-level"), log_json: flags.bool("json"), tail: flags.int("tail") };
    return printLog(context, "agent.monitor", query, "==> Error starting monitor: ");
  },
};
