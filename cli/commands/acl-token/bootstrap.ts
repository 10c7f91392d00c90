import { ok } from "#core/base";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  hint,
  jsonAndTemplateFlags,
  readInput,
  wantsFormatted,
} from "#cli/shell";
import { showToken } from "./tokens.ts";

export const command: Command = {
  path: ["acl", "bootstrap"],
  summary: "Bootstrap the ACL system for initial token",
  usage: "[options] [<path>]",
  help: "Creates the first management token. This works only once. To choose the secret yourself, name a file that\ncontains a random UUID, or - for the standard input.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [path, ...others] = context.args;
  if (others.length > 0) return failUsage(context, "This command takes up to one argument");
  const secret = path === undefined ? ok("") : await readInput(context, path);
  if (!secret.ok) return fail(context, "Error reading provided token: ", secret.failure);
  if (path !== undefined && secret.value.trim() === "") return failUsage(context, "The provided token is empty");
  const body = JSON.stringify({ BootstrapSecret: secret.value.trim() });
  const answer = await context.api.call("acl.bootstrap", { body });
  const code = await showToken(context, answer, "Error bootstrapping: ");
  // If the `-t` template has failed, print the raw response. Bootstrapping works only once, so the secret would be
  // lost.
  if (answer.ok && code !== 0) context.io.out(`${answer.value.body}\n`);
  if (answer.ok && !wantsFormatted(context))
    hint(context, "keep the Secret ID in a safe place, and set DROVER_TOKEN to it");
  return code;
}
