import type { ApiResponse } from "#core/api";
import { shellWord } from "#core/base";
import { jsonAndTemplateFlags } from "./answer.ts";
import type { Context } from "./context.ts";
import type { Flag } from "./flags.ts";

/** Commands that list something in pages have these options. */
export const listFlags: readonly Flag[] = [
  { name: "filter", type: "text", value: "expression", help: "Lists only what matches the expression." },
  ...jsonAndTemplateFlags,
  {
    name: "page-token",
    type: "text",
    value: "token",
    help: "Begins at this token, which the previous page ended with.",
  },
  { name: "per-page", type: "int", value: "count", help: "Lists at most this many entries." },
];

export function pageQuery({ flags }: Context): Readonly<Record<string, string | number | undefined>> {
  return { filter: flags.text("filter"), per_page: flags.int("per-page"), next_token: flags.text("page-token") };
}

/** Says how to get the next page, if there is one. The options go between `command` and its `argument`. */
export function nextPageHint(
  { program, flags, io }: Context,
  answer: ApiResponse,
  command: string,
  argument = "",
): void {
  const next = answer.header("x-nomad-nexttoken");
  if (next === undefined) return;
  // The access token is left out, because output ends up in logs.
  const words = [...flags.words(["token", "page-token"]), "-page-token", next, ...(argument === "" ? [] : [argument])];
  const line = `${program} ${command} ${words.map(shellWord).join(" ")}`;
  io.out(`\nResults have been paginated. To get the next page run:\n\n${line}\n`);
}
