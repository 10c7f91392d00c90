import { type ApiResponse, failureOfResponse } from "#core/api";
import { err, type Failure, type Result } from "#core/base";
import { Variable } from "#core/model";
import { decodeJson, encodeJson, parseJson } from "#core/wire";
import { timestamp } from "#cli/render";
import { type Context, fail, type Flag } from "#cli/shell";

const TEXT_WIDTH = 80;

export const checkIndexFlag: Flag = {
  name: "check-index",
  type: "int",
  value: "index",
  help: "Acts only if the variable has this modify index. With 0, the variable must not exist.",
};

type WriteQuery = { readonly cas?: number | undefined } & Partial<
  Record<`lock-${"acquire" | "renew" | "release"}`, true>
>;

export function parseVariable(json: string): Result<Variable> {
  const parsed = parseJson(json);
  return parsed.ok ? decodeJson(Variable, parsed.value) : parsed;
}

export async function putVariable(
  { api, send }: Context,
  variable: Variable,
  query: WriteQuery,
): Promise<Result<Variable>> {
  const { path, namespace } = variable;
  const address = api.pathOf("variable.put", {
    params: { path },
    query: { ...query, namespace: namespace || undefined },
  });
  const answer = accepted(await send("PUT", address, encodeJson(Variable, variable)), query.cas);
  return answer.ok ? parseVariable(answer.value.body) : answer;
}

export async function deleteVariable(
  { api, send }: Context,
  path: string,
  cas: number | undefined,
): Promise<Result<unknown>> {
  return accepted(
    await send("DELETE", api.pathOf("variable.delete", { params: { path }, query: { cas } }), undefined),
    cas,
  );
}

/** Reports a failed write. A conflict is printed without `prefix`, because its message is self-explanatory. */
export function failWrite(context: Context, prefix: string, reason: Failure): number {
  return fail(context, reason.code === "conflict" ? "" : prefix, reason);
}

/**
 * Turns an error response into a failure. The body usually becomes the message, but the body of a conflict contains the
 * variable's current items and must not be printed.
 */
function accepted(answer: Result<ApiResponse>, cas: number | undefined): Result<ApiResponse> {
  if (!answer.ok || answer.value.status < 400) return answer;
  if (answer.value.status !== 409) return { ok: false, failure: failureOfResponse(answer.value) };
  const present = parseVariable(answer.value.body);
  if (!present.ok) return err("conflict", answer.value.body);
  const isLocked = cas === undefined || answer.value.header("x-nomad-index") === "0";
  if (!isLocked) return err("conflict", conflictText(present.value, cas));
  return err("conflict", `Variable ${JSON.stringify(present.value.path)} is locked`, {
    hint: "wait until the holder releases the lock, or until it expires",
  });
}

function conflictText({ modifyIndex, modifyTimeMs }: Variable, cas: number): string {
  const text = [
    `Your provided check-index (${cas}) does not match the server-side index (${modifyIndex}).`,
    modifyIndex === 0
      ? "The variable does not exist."
      : `The server-side item was last updated on ${timestamp(modifyTimeMs)}.`,
    `If you are sure you want to perform this operation, add the -force or -check-index=${modifyIndex} flag`,
    "before the positional arguments.",
  ].join(" ");
  const wrapped = text.replaceAll(new RegExp(`(.{1,${TEXT_WIDTH}})(?: |$)`, "g"), "    $1\n");
  return `\nCheck-and-Set conflict\n\n${wrapped}`;
}
