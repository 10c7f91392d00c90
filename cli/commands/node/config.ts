import { endpoints, failureOfResponse } from "#core/api";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["node", "config"],
  aliases: [["client-config"]],
  summary: "View or modify client configuration details",
  usage: "[options] [<server>...]",
  help: "Shows or replaces the servers that the client of an agent knows. A change lasts until the agent restarts.",
  usesApi: true,
  flags: [
    { name: "servers", type: "bool", help: "Lists the servers." },
    { name: "update-servers", type: "bool", help: "Replaces the servers with the arguments, each HOST or HOST:PORT." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { flags, api, io } = context;
  if (flags.bool("update-servers")) return update(context);
  if (!flags.bool("servers")) return failUsage(context, "The '-servers' or '-update-servers' flag(s) must be set");
  const answer = await api.call("agent.servers");
  if (!answer.ok) return fail(context, "Error querying server list: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  for (const server of JSON.parse(answer.value.body) as string[]) io.out(`${server}\n`);
  return 0;
}

async function update(context: Context): Promise<number> {
  if (context.args.length === 0)
    return failUsage(context, "If the '-update-servers' flag is set, at least one server argument must be provided");
  const query = context.args.map((address) => `address=${encodeURIComponent(address)}`).join("&");
  const sent = await context.send("PUT", `${endpoints["agent.servers.update"].path}?${query}`, undefined);
  if (!sent.ok || sent.value.status >= 400)
    return fail(context, "Error updating server list: ", sent.ok ? failureOfResponse(sent.value) : sent.failure);
  context.io.out("Updated server list\n");
  return 0;
}
