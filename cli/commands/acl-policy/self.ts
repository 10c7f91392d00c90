import { AclPolicyStub } from "#core/model";
import { columns } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["acl", "policy", "self"],
  summary: "Lookup self ACL policy assigned to the workload identity or ACL token",
  usage: "[options]",
  help: "Lists the policies of the token or the workload identity that this command uses.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await context.api.call("acl.policy.self");
  return showAnswer(context, answer, "Error fetching policies: ", {
    decode: (response) => context.api.rowsOf(response, AclPolicyStub),
    text: table,
  });
}

function table(policies: readonly AclPolicyStub[]): string {
  const rows = policies.map(({ name, jobAcl }) =>
    [name, jobAcl?.jobId, jobAcl?.group, jobAcl?.task].map((cell) => cell || "<unavailable>"),
  );
  return rows.length === 0 ? "No policies found" : columns([["Name", "Job ID", "Group Name", "Task Name"], ...rows]);
}
