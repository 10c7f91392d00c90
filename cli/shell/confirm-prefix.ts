import { err, product, type Result } from "#core/base";
import type { Context } from "./context.ts";
import { confirm } from "./confirm.ts";

/**
 * Asks before a command changes something that was found by the beginning of its id. People choose these ids, so a script
 * that was written for `web` would otherwise change `web-db` once `web` is gone. Nomad's commands do not ask.
 */
export async function confirmPrefix<Found extends { readonly id: string }>(
  context: Context,
  kind: "job" | "volume",
  wanted: string,
  found: Result<Found>,
): Promise<Result<Found>> {
  if (!found.ok || found.value.id === wanted) return found;
  if (wanted !== "" && context.program === product.compatibleName) return found;
  const [missing, id] = [`No ${kind} has the id ${JSON.stringify(wanted)}`, JSON.stringify(found.value.id)];
  if (process.stdin.isTTY && (await confirm(context, `${missing}. Do you mean ${id}?`))) return found;
  return err("cancelled", `${missing}, and ${id} was not changed`, { hint: "write the whole id" });
}
