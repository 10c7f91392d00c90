import { ok } from "#core/base";
import type { NativeIntention } from "#core/native-mesh";
import { columns } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";
import { destinationText, sourceText } from "./pair.ts";

export const command: Command = {
  path: ["intention", "list"],
  summary: "List intentions",
  usage: "[options]",
  help: "Lists the intentions for the services of a namespace. If several match a call, the highest precedence decides.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  return showAnswer(context, await context.api.call("mesh.intentions.list"), "Error listing intentions: ", {
    decode: ({ body }) => ok(JSON.parse(body) as NativeIntention[]),
    text: table,
  });
}

function table(intentions: readonly NativeIntention[]): string {
  if (intentions.length === 0) return "No intentions found, so all calls are denied";
  const rows = intentions.map((each) => [
    sourceText(each),
    destinationText(each),
    each.Action ?? "by request",
    String(each.Precedence),
    each.Description ?? "",
  ]);
  return columns([["Source", "Destination", "Action", "Precedence", "Description"], ...rows]);
}
