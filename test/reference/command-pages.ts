import { readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { apiFlags, type Command, type Flag } from "#cli/shell";
import { checkout } from "#test/support";
import { code, page, type Pages, plain, section, table } from "./markdown.ts";

const types: Readonly<Record<Flag["type"], string>> = {
  bool: "bool",
  text: "string",
  int: "number",
  list: "string, repeatable",
};
const INTRODUCTION =
  "`drover COMMAND -help` prints the same texts. Options come before the arguments, as `-name value` or `-name=value`.";

export async function commandPages(): Promise<Pages> {
  const commands = (await allCommands()).sort((left, right) => (left.path.join(" ") < right.path.join(" ") ? -1 : 1));
  const pages: Pages = new Map(commands.map((command) => [`commands/${fileOf(command)}`, pageOf(command)]));
  const rows = commands.map((command) => [
    `[${code(command.path.join(" "))}](${fileOf(command)})`,
    plain(command.summary),
  ]);
  const general = section(
    "General options",
    `Every command that talks to an agent has these options.\n\n${optionsOf(apiFlags)}`,
  );
  return pages.set("commands/README.md", page("Commands", INTRODUCTION, table(["Command", "Purpose"], rows), general));
}

/**
 * Loads the built commands. It lists the source files, because a build leaves the output of removed commands behind.
 */
async function allCommands(): Promise<Command[]> {
  const files = readdirSync(join(checkout, "cli/commands"), { recursive: true, encoding: "utf8" });
  const loading = files
    .filter((file) => file.endsWith(".ts") && !file.endsWith(".test.ts"))
    .map((file) => pathToFileURL(join(checkout, "dist/cli/commands", file.replace(/\.ts$/, ".js"))).href)
    .map((url) => import(url) as Promise<{ readonly command?: Command }>);
  return (await Promise.all(loading)).flatMap(({ command }) => command ?? []);
}

function fileOf({ path }: Command): string {
  return `${path.join("-")}.md`;
}

function pageOf({ path, aliases = [], usage, help, flags, usesApi }: Command): string {
  const name = `drover ${path.join(" ")}`;
  const otherNames = aliases.map((alias) => code(`drover ${alias.join(" ")}`)).join(", ");
  return page(
    code(name),
    `    ${name} ${usage}`.trimEnd(),
    ...help.split(/\n{2,}/).map((part) => (/^ /m.test(part) ? part.replaceAll(/^/gm, "    ") : plain(part))),
    otherNames && `The command can also be called as ${otherNames}.`,
    section("Options", optionsOf(flags)),
    usesApi ? "The command also has the [general options](README.md#general-options), which choose the agent." : "",
  );
}

function optionsOf(flags: readonly Flag[]): string {
  const rows = flags.map(({ name, value, type, help }) => [
    code(`-${name}${value ? `=<${value}>` : ""}`),
    types[type],
    plain(help),
  ]);
  return table(["Option", "Type", "Meaning"], rows);
}
