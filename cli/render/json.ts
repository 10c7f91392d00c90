import { err, ok, type Result } from "#core/base";
import { encodeValue, indentJson, parseJson } from "#core/wire";

/**
 * Formats a response of the API with the template that `-t` gives. Without a template, the result is what `-json` shows:
 * the fields in their original order, indented by four spaces.
 */
export async function answerText(
  text: string,
  template: string | undefined,
  typeName?: string,
): Promise<Result<string>> {
  const parsed = parseJson(text);
  if (!parsed.ok) return err("bad_request", parsed.failure.message);
  if (template === undefined) return ok(indentJson(encodeValue(parsed.value)));
  // The template language is loaded on demand, because `-t` is rarely used and loading takes longer than the rest of a
  // command.
  const { renderTemplate } = await import("#core/template");
  const rendered = renderTemplate(template, parsed.value, typeName);
  if (rendered.ok) return rendered;
  const message = `Error formatting the data: ${rendered.failure.message}`;
  return { ok: false, failure: { ...rendered.failure, message } };
}
