import { type AdmissionRule, readAdmissionRules } from "#core/admission-rules";
import { err, failureOf, ok, type Result } from "#core/base";
import { type Context, readTextFile } from "#cli/shell";

export async function readPolicyFile(
  { io }: Context,
  path: string,
): Promise<Result<{ readonly text: string; readonly rules: readonly AdmissionRule[] }>> {
  try {
    const text = path === "-" ? await io.readAll() : readTextFile(path);
    const rules = readAdmissionRules(text, path === "-" ? "stdin" : path);
    return rules.ok ? ok({ text, rules: rules.value }) : rules;
  } catch (error) {
    return err("io", `Failed to read ${JSON.stringify(path)}: ${failureOf(error).message}`);
  }
}
