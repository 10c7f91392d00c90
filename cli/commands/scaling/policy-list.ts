import { ScalingPolicyListStub } from "#core/model";
import { columns, idShower } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { readStatuses } from "./statuses.ts";
import { targetText } from "./target.ts";

export const command: Command = {
  path: ["scaling", "policy", "list"],
  summary: "Display all Nomad scaling policies",
  usage: "[options]",
  help: "Lists the scaling policies of jobs. For a policy with checks, it also shows what the autoscaler last decided.",
  usesApi: true,
  flags: [
    { name: "job", type: "text", value: "job", help: "Lists only policies of this job." },
    ...jsonAndTemplateFlags,
    { name: "type", type: "text", value: "type", help: "Lists only policies whose type begins with this text." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const query = { job: flags.text("job"), type: flags.text("type") };
  if (wantsFormatted(context)) {
    const answer = await api.call("scaling.policies", { query });
    return answer.ok ? showFormatted(context, answer.value.body) : fail(context, PREFIX, answer.failure);
  }
  const policies = await api.list("scaling.policies", ScalingPolicyListStub, { query });
  if (!policies.ok) return fail(context, PREFIX, policies.failure);
  const show = idShower(flags.bool("verbose"));
  const statuses = await readStatuses(context, { job: query.job });
  const header = ["ID", "Enabled", "Type", "Target", ...(statuses.size > 0 ? ["State", "Reason"] : [])];
  const rows = policies.value.map(({ id, enabled, type, target }) => {
    const { state = "-", reason = "the policy has no checks" } = statuses.get(id) ?? {};
    return [show(id), enabled, type, targetText(target), state, reason].slice(0, header.length);
  });
  io.out(rows.length === 0 ? "No policies found\n" : `${columns([header, ...rows])}\n`);
  return 0;
}

const PREFIX = "Error listing scaling policies: ";
