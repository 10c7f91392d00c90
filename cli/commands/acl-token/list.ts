import { AclTokenStub } from "#core/model";
import { columns } from "#cli/render";
import {
  type Command,
  type Context,
  failUsage,
  listFlags,
  nextPageHint,
  pageQuery,
  showAnswer,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["acl", "token", "list"],
  summary: "List ACL tokens",
  usage: "[options]",
  help: "Lists tokens without their secrets, the oldest first.",
  usesApi: true,
  flags: listFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await context.api.call("acl.tokens.list", { query: pageQuery(context) });
  const code = await showAnswer(context, answer, "Error listing ACL tokens: ", {
    decode: (response) => context.api.rowsOf(response, AclTokenStub),
    text: (tokens) => table(tokens, context.nowMs()),
  });
  if (answer.ok && !wantsFormatted(context)) nextPageHint(context, answer.value, "acl token list");
  return code;
}

function table(tokens: readonly AclTokenStub[], nowMs: number): string {
  const rows = tokens.map((token) => [
    token.name,
    token.type,
    token.global,
    token.accessorId,
    (token.expirationTimeMs ?? Infinity) <= nowMs,
  ]);
  return rows.length === 0
    ? "No tokens found"
    : columns([["Name", "Type", "Global", "Accessor ID", "Expired"], ...rows]);
}
