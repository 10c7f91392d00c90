import { err, type Result } from "#core/base";

/** The maximum number of policies in a role, and of policies and roles together in a token. */
export const LINKS_MAX = 256;
export const LABEL_LENGTH_MAX = 256;
export const NAME_FORM = /^[a-zA-Z0-9-]{1,128}$/;
export const NAME_HINT = "a name consists of 1 to 128 letters, digits and hyphens";

type Subject = "token" | "policy" | "role" | "auth method" | "binding rule";
export type Check = readonly [isWrong: boolean, problem: string, hint?: string];

/** Returns a validation error that is worded as in Nomad's API. */
export function invalid(subject: Subject, problem: string, hint?: string): Result<never> {
  return err("bad_request", `${subject} 0 invalid: 1 error occurred:\n\t* ${problem}\n\n`, { hint });
}

export function firstRefusal(subject: Subject, checks: readonly Check[]): Result<never> | undefined {
  const failed = checks.find(([isWrong]) => isWrong);
  return failed && invalid(subject, failed[1], failed[2]);
}
