import { keyValues, timestamp } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findNodeStub } from "./find.ts";

const TIME_CLAIMS = new Set(["iat", "nbf", "exp"]);

export const command: Command = {
  path: ["node", "identity", "get"],
  summary: "Display the identity claims of a node",
  usage: "[options] <node_id>",
  help: "Shows the claims of the identity that the servers have signed for a node.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [wanted = "", extra] = context.args;
  if (wanted === "" || extra !== undefined) return failUsage(context, "This command takes one argument: <node_id>");
  const node = await findNodeStub(context, wanted, "prefix or id");
  if (!node.ok) return fail(context, "", node.failure);
  const answer = await context.api.call("client.identity.read", { query: { node_id: node.value.id } });
  if (!answer.ok) return fail(context, "Error requesting node identity: ", answer.failure);
  const { Claims: claims } = JSON.parse(answer.value.body) as { Claims: Record<string, string | number> };
  if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(claims));
  const pairs = Object.entries(claims).map(
    ([name, value]) => [name, TIME_CLAIMS.has(name) ? timestamp(Number(value) * 1000) : value] as const,
  );
  context.io.out(`${keyValues(pairs)}\n`);
  return 0;
}
