import { err, ok, type Result } from "#core/base";
import { Job, JobExplanation } from "#core/model";
import { explanationText } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  nameRegion,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findNodeStub } from "#cli/commands/node";
import { findJob } from "./find.ts";

export const command: Command = {
  path: ["job", "why"],
  summary: "Explain why a job does not run",
  usage: "[options] <job> [group] [node]",
  help: "Explains what a job is waiting for. If some of its allocations have no place, names the nodes that are the closest to taking them,\nthe first obstacle on each, and the smallest change that removes it. If you name a node, lists all its obstacles.",
  usesApi: true,
  flags: [...jsonAndTemplateFlags],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api } = context;
  const [wanted, ...parts] = args;
  if (wanted === undefined || parts.length > 2)
    return failUsage(context, "This command takes one to three arguments: <job> [group] [node]");
  const found = await findJob(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const chosen = await choose(context, { id, namespace }, parts);
  if (!chosen.ok) return fail(context, "", chosen.failure);
  const options = { params: { id }, query: { namespace, ...chosen.value } };
  const prefix = "Error explaining job: ";
  if (wantsFormatted(context)) {
    const answer = await api.call("job.why", options);
    return answer.ok ? showFormatted(context, answer.value.body, prefix) : fail(context, prefix, answer.failure);
  }
  const explained = await api.read("job.why", JobExplanation, options);
  if (!explained.ok) return fail(context, prefix, explained.failure);
  const text = explanationText(explained.value, chosen.value.node !== undefined, context.nowMs());
  context.io.out(`${nameRegion(text, api.region)}\n`);
  return 0;
}

interface Choice {
  readonly group?: string;
  readonly node?: string;
}

/** Interprets the arguments that follow the job. A single argument may be a group or a node. */
async function choose(
  context: Context,
  { id, namespace }: { readonly id: string; readonly namespace: string },
  [first, second]: readonly string[],
): Promise<Result<Choice>> {
  if (first === undefined) return ok({});
  const job = await context.api.read("job.read", Job, { params: { id }, query: { namespace } });
  if (!job.ok) return job;
  const groups = (job.value.taskGroups ?? []).map(({ name }) => name);
  const isGroup = groups.includes(first);
  if (isGroup && second === undefined) return ok({ group: first });
  const node =
    isGroup || second === undefined ? await findNodeStub(context, second ?? first, "prefix or id") : undefined;
  if (node?.ok) return ok({ ...(isGroup && { group: first }), node: node.value.id });
  if (node && isGroup) return node;
  const kind =
    second === undefined ? "neither a task group of the job nor the id of a node" : "no task group of the job";
  const hint = `the groups of ${id} are ${groups.join(", ")}; \`drover node status\` lists the nodes`;
  return err("not_found", `${JSON.stringify(first)} is ${kind}`, { hint });
}
