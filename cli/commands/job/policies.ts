import { withPlaces } from "#core/admission";
import type { Failure } from "#core/base";
import type { Context, Flag } from "#cli/shell";
import type { ReadJob } from "./job-file.ts";

export const policyOverrideFlag: Flag = {
  name: "policy-override",
  type: "bool",
  help: "Overrides soft-mandatory policies. This needs the capability sentinel-override.",
};

export function overrideQuery({ flags }: Context): { readonly policy_override?: string } {
  return flags.bool("policy-override") ? { policy_override: "true" } : {};
}

/** Adds the file, line and column to each violation of an admission policy that `text` mentions. */
export function located(text: string, { placeOf }: ReadJob): string {
  if (placeOf === undefined) return text;
  return withPlaces(text, (part) => {
    const { file, start } = placeOf(part).range;
    return `${file}:${start.line}:${start.column}`;
  });
}

export function locatedFailure(reason: Failure, read: ReadJob): Failure {
  return { ...reason, message: located(reason.message, read) };
}
