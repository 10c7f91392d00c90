import { err, ok, type Result } from "#core/base";
import { columns } from "#cli/render";
import type { Context } from "#cli/shell";

export type Kind = "jobs" | "allocs" | "nodes" | "evals";

/** Finds the objects whose id is or begins with `wanted`. They must all be of one kind. */
export async function resolveId(context: Context, wanted: string): Promise<Result<{ kind: Kind; ids: string[] }>> {
  const found = await search(context, wanted);
  if (found.failure !== undefined)
    return err("unavailable", `Error querying search with id: ${JSON.stringify(found.failure)}`);
  const exact = found.matches.filter(([, id]) => id === wanted);
  const matches = exact.length > 0 ? exact : found.matches;
  const [kind, other] = new Set(matches.map(([each]) => each));
  if (kind === undefined) return err("not_found", `Unable to resolve ID: ${JSON.stringify(wanted)}`);
  if (other === undefined) return ok({ kind, ids: matches.map(([, id]) => id) });
  return err(
    "invalid",
    `Multiple matches found for id ${JSON.stringify(wanted)}\n\n${columns([["Type", "ID"], ...matches])}`,
  );
}

interface Found {
  readonly matches: readonly (readonly [Kind, string])[];
  readonly failure?: string;
}

/**
 * Finds the objects whose id begins with `prefix`. Jobs are searched in one namespace. The other kinds have UUIDs,
 * which are unique across namespaces, so all namespaces are searched unless the user names one.
 */
async function search({ api, namespace }: Context, prefix: string): Promise<Found> {
  const kinds: Kind[] = /^[0-9a-f-]{2,36}$/.test(prefix) ? ["jobs", "allocs", "nodes", "evals"] : ["jobs"];
  const matches: (readonly [Kind, string])[] = [];
  let failure: string | undefined;
  for (const kind of kinds) {
    const query = kind === "jobs" ? {} : { namespace: namespace || "*" };
    const answer = await api.call("search.prefix", { query, body: JSON.stringify({ Prefix: prefix, Context: kind }) });
    if (answer.ok) matches.push(...idsIn(answer.value.body, kind).map((id) => [kind, id] as const));
    else if (answer.failure.code !== "denied") return { matches, failure: answer.failure.message };
    else if (kind === "jobs") failure = answer.failure.message;
  }
  return failure !== undefined && matches.length === 0 ? { matches, failure } : { matches };
}

function idsIn(body: string, kind: Kind): readonly string[] {
  return (JSON.parse(body) as { Matches: Partial<Record<Kind, string[] | null>> }).Matches[kind] ?? [];
}
