import type { Command, Context } from "#cli/shell";
import { jsonAndTemplateFlags, fail, failUsage } from "#cli/shell";
import { runAllocStatus } from "#cli/commands/alloc";
import { runEvalStatus } from "#cli/commands/eval";
import { runStatus } from "#cli/commands/job";
import { runNodeStatus } from "#cli/commands/node";
import { columns } from "#cli/render";

export const command: Command = {
  path: ["status"],
  summary: "Display the status output for a resource",
  usage: "[options] <identifier>",
  help: "Shows the status of the job, allocation, node or evaluation whose id begins with the argument.\nWithout an argument, lists all jobs.",
  usesApi: true,
  flags: [{ name: "verbose", type: "bool", help: "Shows ids and times in full." }, ...jsonAndTemplateFlags],
  run,
};

type Kind = "jobs" | "allocs" | "nodes" | "evals";

const show: Readonly<Record<Kind, (context: Context) => Promise<number>>> = {
  jobs: runStatus,
  allocs: runAllocStatus,
  nodes: runNodeStatus,
  evals: runEvalStatus,
};

async function run(context: Context): Promise<number> {
  const wanted = context.args[0];
  if (context.args.length > 1) return failUsage(context, "This command takes either no arguments or one: <identifier>");
  if (wanted === undefined) return runStatus(context);
  const found = await search(context, wanted);
  if (found.failure !== undefined)
    return fail(context, `Error querying search with id: `, {
      code: "unavailable",
      message: JSON.stringify(found.failure),
    });
  const exact = found.matches.filter(([, id]) => id === wanted);
  const matches = exact.length > 0 ? exact : found.matches;
  const kinds = [...new Set(matches.map(([kind]) => kind))];
  if (kinds.length === 0) {
    context.io.err(`Unable to resolve ID: ${JSON.stringify(wanted)}\n`);
    return 1;
  }
  if (kinds.length > 1) {
    context.io.err(
      `Multiple matches found for id ${JSON.stringify(wanted)}\n\n${columns([["Type", "ID"], ...matches])}\n`,
    );
    return 1;
  }
  return show[kinds[0] as Kind](context);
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
