import { clientState } from "#cli/diagnosis";
import { type Command, fail, failUsage, jsonAndTemplateFlags, showFormatted } from "#cli/shell";

export const command: Command = {
  path: ["operator", "client-state"],
  summary: "Dump the state of a client",
  usage: "[options] <data_dir>",
  help: "Prints the allocations that a client has stored, and how far their tasks have come, as JSON. It only reads files,\nso the agent may be running or stopped.",
  usesApi: false,
  flags: jsonAndTemplateFlags,
  async run(context) {
    const [folder, ...others] = context.args;
    if (folder === undefined || others.length > 0)
      return failUsage(context, "This command takes one argument: <data_dir>");
    const state = await clientState(folder);
    return state.ok
      ? showFormatted(context, state.value)
      : fail(context, "Error reading the client's state: ", state.failure);
  },
};
