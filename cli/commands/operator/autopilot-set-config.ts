import { parseDuration } from "#core/values";
import { type Command, type Context, fail, failUsage, type Flags, helpText } from "#cli/shell";

export const command: Command = {
  path: ["operator", "autopilot", "set-config"],
  summary: "Modify the current Autopilot configuration",
  usage: "[options]",
  help: "Changes the rules by which the leader promotes and removes servers. Settings that you omit keep their values.",
  usesApi: true,
  flags: [
    { name: "cleanup-dead-servers", type: "bool", help: "Removes failed servers from the Raft configuration." },
    {
      name: "last-contact-threshold",
      type: "text",
      value: "duration",
      help: "A server is unhealthy if it has not answered the leader for this long.",
    },
    {
      name: "max-trailing-logs",
      type: "int",
      value: "count",
      help: "A server is unhealthy if it lags by more than this many log entries.",
    },
    { name: "min-quorum", type: "int", value: "count", help: "Keeps at least this many voters when servers fail." },
    {
      name: "server-stabilization-time",
      type: "text",
      value: "duration",
      help: "A new server must be healthy for this long before it votes.",
    },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  for (const { name, value } of command.flags)
    if (value === "duration" && typeof parseDuration(context.flags.text(name) ?? "0") === "string")
      return refuseDuration(context, name);
  const found = await context.api.call("autopilot.read");
  if (!found.ok) return fail(context, "Error querying Autopilot configuration: ", found.failure);
  const current = JSON.parse(found.value.body) as { ModifyIndex: number };
  const body = JSON.stringify({ ...current, ...changes(context.flags) });
  const written = await context.api.call("autopilot.write", { query: { cas: current.ModifyIndex }, body });
  const prefix = "Error setting Autopilot configuration: ";
  if (!written.ok) return fail(context, prefix, written.failure);
  if (JSON.parse(written.value.body) !== true)
    return fail(context, prefix, { code: "conflict", message: "somebody else has just changed it", hint: "try again" });
  context.io.out("Configuration updated!\n");
  return 0;
}

/** Reports an invalid duration. The reason is printed twice to match Nomad's output. */
function refuseDuration({ flags, io, program }: Context, name: string): number {
  const text = JSON.stringify(flags.text(name));
  const reason = `invalid value ${text} for flag -${name}: time: invalid duration ${text}`;
  io.out(helpText(command, program));
  io.err(`${reason}\nFailed to parse args: ${reason}\n`);
  return 1;
}

function changes(flags: Flags): object {
  const values = {
    CleanupDeadServers: flags.has("cleanup-dead-servers") ? flags.bool("cleanup-dead-servers") : undefined,
    LastContactThreshold: flags.text("last-contact-threshold"),
    MaxTrailingLogs: flags.int("max-trailing-logs"),
    MinQuorum: flags.int("min-quorum"),
    ServerStabilizationTime: flags.text("server-stabilization-time"),
  };
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
}
