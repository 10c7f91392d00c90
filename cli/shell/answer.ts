import type { ApiResponse } from "#core/api";
import type { Result } from "#core/base";
import { answerText } from "#cli/render";
import { type Context, fail } from "./context.ts";
import type { Flag } from "./flags.ts";

/** Commands that show a response of the API have these options. */
export const jsonAndTemplateFlags: readonly Flag[] = [
  { name: "json", type: "bool", help: "Prints the response of the API." },
  { name: "t", type: "text", value: "template", help: "Formats the response with a Go template." },
];

/** Says whether `-json` or `-t` asks for the response itself. */
export function wantsFormatted({ flags }: Context): boolean {
  return flags.bool("json") || flags.has("t");
}

/**
 * Prints the body of a response as `-json` or `-t` asks, and returns the exit code. If that fails, `prefix` is printed
 * before the reason. If `typeName` is given, a template may only use fields that objects of this type have.
 */
export async function showFormatted(context: Context, body: string, prefix = "", typeName?: string): Promise<number> {
  const { flags, io } = context;
  if (flags.bool("json") && flags.has("t")) {
    io.err("Both json and template formatting are not allowed\n");
    return 1;
  }
  const text = await answerText(body, flags.text("t"), typeName);
  if (!text.ok) return fail(context, prefix, text.failure);
  io.out(`${text.value}\n`);
  return 0;
}

/** Says how a response is shown without `-json` and `-t`. */
interface View<T> {
  readonly decode: (response: ApiResponse) => Result<T>;
  readonly text: (value: T) => string;
}

/** Prints a response in the form that the options ask for, or its failure after `prefix`. Returns the exit code. */
export async function showAnswer<T>(
  context: Context,
  answer: Result<ApiResponse>,
  prefix: string,
  view: View<T>,
): Promise<number> {
  if (answer.ok && wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const decoded = answer.ok ? view.decode(answer.value) : answer;
  if (!decoded.ok) return fail(context, prefix, decoded.failure);
  context.io.out(`${view.text(decoded.value)}\n`);
  return 0;
}
