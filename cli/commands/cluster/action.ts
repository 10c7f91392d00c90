import { type Action, clusterFolder, sendAction } from "#cli/cluster";
import { type Command, fail, failUsage } from "#cli/shell";

export const DEFAULT_PORT = 4646;

/** Declares a command that does something to one agent or region of the cluster that runs in another terminal. */
export function actionCommand(action: Action, summary: string, help: string): Command {
  return {
    path: ["cluster", action],
    summary,
    usage: "[options] <agent or region>",
    help,
    usesApi: false,
    flags: [
      {
        name: "http-port",
        type: "int",
        value: "port",
        help: "The port that the cluster was started with. Default 4646.",
      },
    ],
    async run(context) {
      const [name, ...others] = context.args;
      if (name === undefined || others.length > 0)
        return failUsage(
          context,
          "This command takes one argument: the name of an agent or a region, such as server-2",
        );
      const done = await sendAction(clusterFolder(context.flags.int("http-port") ?? DEFAULT_PORT), action, name);
      if (!done.ok) return fail(context, "", done.failure);
      context.io.out(`${done.value}\n`);
      return 0;
    },
  };
}
