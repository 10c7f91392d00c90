import type { ApiResponse } from "#core/api";
import type { Result } from "#core/base";
import { AclToken } from "#core/model";
import { tokenText } from "#cli/render";
import { type Context, type Flag, type Flags, hint, showAnswer } from "#cli/shell";

export const grantFlags: readonly Flag[] = [
  { name: "name", type: "text", value: "name", help: "Says who or what uses the token." },
  {
    name: "type",
    type: "text",
    value: "type",
    help: "Either client or management. A new token is a client token by default.",
  },
  { name: "policy", type: "list", value: "name", help: "A policy of the token. May be repeated." },
  { name: "role-id", type: "list", value: "id", help: "The id of a role of the token. May be repeated." },
  { name: "role-name", type: "list", value: "name", help: "The name of a role of the token. May be repeated." },
];

export function roleLinks(flags: Flags): object[] {
  const ids = flags.list("role-id").filter(Boolean);
  const names = flags.list("role-name").filter(Boolean);
  return [...ids.map((id) => ({ ID: id })), ...names.map((name) => ({ Name: name }))];
}

/** Prints a token. As with Nomad, `-json` prints it on a single line. */
export async function showToken(context: Context, answer: Result<ApiResponse>, prefix: string): Promise<number> {
  const { api, flags, io } = context;
  if (answer.ok && flags.bool("json") && !flags.has("t")) {
    io.out(`${answer.value.body.trim()}\n`);
    return 0;
  }
  return showAnswer(context, answer, prefix, {
    decode: (response) => api.objectOf(response, AclToken),
    text: tokenText,
  });
}

/**
 * Prints a hint for each `-policy` that does not exist. The API accepts such names, so a misspelt name would otherwise
 * go unnoticed.
 */
export async function hintAtMissingPolicies(context: Context): Promise<void> {
  for (const name of context.flags.list("policy").filter(Boolean)) {
    const policy = await context.api.call("acl.policy.read", { params: { name } });
    if (!policy.ok && policy.failure.code === "not_found")
      hint(
        context,
        `the policy ${JSON.stringify(name)} does not exist yet; \`drover acl policy list\` shows those that do`,
      );
  }
}
