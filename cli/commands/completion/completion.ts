import { failureOf } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { candidates } from "./candidates.ts";
import { completionLine, setInstalled, type Shell, shells, usedShells } from "./install.ts";

export const command: Command = {
  path: ["completion"],
  summary: "Set up completion for bash, zsh or fish",
  usage: "[options] [bash|zsh|fish]",
  help: "Prints the line that makes a shell complete commands, options and ids. -autocomplete-install is another name for\n`completion -install`.",
  usesApi: true,
  flags: [
    { name: "install", type: "bool", help: "Adds the line to the files of the shell, or of all shells that you use." },
    { name: "line", type: "text", value: "text", help: "Prints the completions of this command line." },
    { name: "uninstall", type: "bool", help: "Removes the line again." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, program } = context;
  const line = flags.text("line");
  if (line !== undefined) {
    for (const word of await candidates(context, line)) io.out(`${word}\n`);
    return 0;
  }
  const changes = flags.bool("install") || flags.bool("uninstall");
  const chosen = changes && args.length === 0 ? usedShells(context) : shells.filter((shell) => shell === args.join());
  if (chosen.length === 0) return failUsage(context, "Name one of the shells bash, zsh and fish");
  if (changes) return install(context, chosen, flags.bool("install"));
  for (const shell of chosen) io.out(`${completionLine(shell, program)}\n`);
  return 0;
}

function install(context: Context, chosen: readonly Shell[], isWanted: boolean): number {
  try {
    for (const shell of chosen) {
      const file = setInstalled(shell, context, isWanted);
      context.io.out(
        isWanted
          ? `Completion is in ${file}, and works in the next ${shell}\n`
          : `Completion is no longer in ${file}\n`,
      );
    }
    return 0;
  } catch (error) {
    const hint = `\`${context.program} completion SHELL\` prints the line, so that you can add it yourself`;
    return fail(context, "Error changing the completion: ", { ...failureOf(error), hint });
  }
}
