import type { NativeIntention } from "#core/native-mesh";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { destinationText, PAIR_HELP, PAIR_USAGE, pairOf, sourceText } from "./pair.ts";

export const command: Command = {
  path: ["intention", "check"],
  summary: "Say whether one service may call another",
  usage: "[options] <source> <destination>",
  help: `Says whether the call is allowed, and which intention decides. Exits with 0 if it is allowed, and with 2 if not.\n\n${PAIR_HELP}`,
  usesApi: true,
  takesLateOptions: true,
  flags: [
    { name: "path", type: "text", value: "path", help: "The path of the HTTP request. Default /." },
    { name: "method", type: "text", value: "method", help: "The method of the HTTP request. Default GET." },
    { name: "header", type: "list", value: "name: value", help: "A header of the HTTP request. May be repeated." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

const EXIT_DENIED = 2;

interface Verdict {
  readonly Allowed: boolean;
  readonly Intention: NativeIntention | null;
}

async function run(context: Context): Promise<number> {
  const { api, flags, io } = context;
  const pair = pairOf(context);
  if (!pair) return failUsage(context, PAIR_USAGE);
  const request = { path: flags.text("path"), method: flags.text("method"), headers: flags.list("header").join("\n") };
  const answer = await api.call("mesh.intentions.check", { query: { ...pair, ...request } });
  if (!answer.ok) return fail(context, "Error checking intentions: ", answer.failure);
  const { Allowed: isAllowed, Intention: by } = JSON.parse(answer.value.body) as Verdict;
  const code = isAllowed ? 0 : EXIT_DENIED;
  if (wantsFormatted(context)) return (await showFormatted(context, answer.value.body)) || code;
  const reason = by ? `by the intention ${sourceText(by)} => ${destinationText(by)}` : "because no intention matches";
  io.out(`${isAllowed ? "Allowed" : "Denied"} ${reason}\n`);
  return code;
}
