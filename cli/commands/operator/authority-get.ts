import { AuthorityView } from "#core/model";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["operator", "region", "authority", "get"],
  summary: "Display the authoritative region",
  usage: "[options]",
  help: "Prints the name of the region that may change the shared rules.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { api, args } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  return showAnswer(context, await api.call("authority.read", {}), "Error querying the authority: ", {
    decode: (response) => api.objectOf(response, AuthorityView),
    text: ({ authoritativeRegion }) => authoritativeRegion,
  });
}
