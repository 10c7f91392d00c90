import type { Command } from "#cli/shell";
import { agentFlags, printLog } from "./print-log.ts";

export const command: Command = {
  path: ["monitor", "export"],
  summary: "Export the earlier logs of an agent",
  usage: "[options]",
  help: "Prints the current log file of an agent, or the journal of its systemd unit.",
  usesApi: true,
  flags: [
    { name: "follow", type: "bool", help: "Continues while the journal grows." },
    { name: "logs-since", type: "text", value: "duration", help: "How far to go back in the journal. Default 72h." },
    { name: "on-disk", type: "bool", help: "Reads the file that the agent's log_file names." },
    { name: "service-name", type: "text", value: "unit", help: "Reads the journal of this unit, such as drover." },
    ...agentFlags,
  ],
  run(context) {
    const { flags, io } = context;
    const query = {
      on_disk: flags.bool("on-disk"),
      service_name: flags.text("service-name"),
      logs_since: flags.text("logs-since"),
      follow: flags.bool("follow"),
    };
    if (!query.on_disk && !query.service_name) io.err("==> One of -service-name or -on-disk must be set\n");
    return printLog(context, "agent.monitor.export", query, "==> Error starting monitor:\n");
  },
};
