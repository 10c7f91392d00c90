import { type AdmissionRule, readAdmissionRules } from "#core/admission-rules";
import { ok, type Result } from "#core/base";
import { type Context, readInput } from "#cli/shell";

export async function readPolicyFile(
  context: Context,
  path: string,
): Promise<Result<{ readonly text: string; readonly rules: readonly AdmissionRule[] }>> {
  const text = await readInput(context, path);
  if (!text.ok) return text;
  const rules = readAdmissionRules(text.value, path === "-" ? "stdin" : path);
  return rules.ok ? ok({ text: text.value, rules: rules.value }) : rules;
}
