import { err, ok, type Result } from "#core/base";
import { ScalingPolicy, ScalingPolicyListStub } from "#core/model";
import { encodeValue, indentJson } from "#core/wire";
import { columns, idShower, keyValues } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { readStatuses, statusText } from "./statuses.ts";
import { targetText } from "./target.ts";

const WRONG_ARGUMENTS = `This command takes one of the following argument conditions:
 * A single <policy_id>
 * No arguments, with output format specified`;

export const command: Command = {
  path: ["scaling", "policy", "info"],
  summary: "Display an individual Nomad scaling policy",
  usage: "[options] <policy_id>",
  help: "Shows a scaling policy and the last decisions of the autoscaler. The beginning of its id is enough. Without an id, -json and -t show all policies.",
  usesApi: true,
  flags: [...jsonAndTemplateFlags, { name: "verbose", type: "bool", help: "Shows ids in full." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  const wanted = args[0];
  if (wanted === undefined && wantsFormatted(context)) return showAll(context);
  if (wanted === undefined || args.length > 1) return failUsage(context, WRONG_ARGUMENTS);
  const found = await findPolicy(context, wanted);
  if (!found.ok) return fail(context, "Error querying scaling policy: ", found.failure);
  const params = { id: found.value };
  if (wantsFormatted(context)) {
    const answer = await api.call("scaling.policy", { params });
    if (!answer.ok) return fail(context, "Error querying scaling policy: ", answer.failure);
    return showFormatted(context, answer.value.body);
  }
  const policy = await api.read("scaling.policy", ScalingPolicy, { params });
  if (!policy.ok) return fail(context, "Error querying scaling policy: ", policy.failure);
  const { id, enabled, target, min, max } = policy.value;
  const pairs = keyValues([
    ["ID", idShower(flags.bool("verbose"))(id)],
    ["Enabled", enabled],
    ["Target", targetText(target)],
    ["Min", min],
    ["Max", max],
  ]);
  io.out(`${pairs}\n\nPolicy:\n${indentJson(encodeValue(policy.value.policy))}\n`);
  const status = (await readStatuses(context, { prefix: id })).get(id);
  if (status) io.out(`\n${statusText(status)}\n`);
  return 0;
}

async function showAll(context: Context): Promise<number> {
  const answer = await context.api.call("scaling.policies");
  return answer.ok
    ? showFormatted(context, answer.value.body)
    : fail(context, "Error listing scaling policies: ", answer.failure);
}

async function findPolicy(context: Context, wanted: string): Promise<Result<string>> {
  const found = await context.api.list("scaling.policies", ScalingPolicyListStub, { query: { prefix: wanted } });
  if (!found.ok) return found;
  const [first, second] = found.value;
  if (!first) return err("not_found", `no scaling policies with prefix or ID ${JSON.stringify(wanted)} found`);
  if (!second) return ok(first.id);
  const rows = found.value.map(({ id, type, target }) => [id, type, targetText(target)]);
  return err("invalid", `Prefix matched multiple scaling policies\n\n${columns([["ID", "Type", "Target"], ...rows])}`);
}
