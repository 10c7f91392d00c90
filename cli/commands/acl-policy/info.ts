import { AclPolicy } from "#core/model";
import { keyValues } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["acl", "policy", "info"],
  summary: "Fetch info on an existing ACL policy",
  usage: "[options] <name>",
  help: "Shows a policy with its rules.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <name>");
  const answer = await context.api.call("acl.policy.read", { params: { name } });
  return showAnswer(context, answer, "Error fetching info on ACL policy: ", {
    decode: (response) => context.api.objectOf(response, AclPolicy),
    text: policyText,
  });
}

function policyText({ name, description, createIndex, modifyIndex, jobAcl, rules }: AclPolicy): string {
  const facts = keyValues([
    ["Name", name],
    ["Description", description],
    ["CreateIndex", createIndex],
    ["ModifyIndex", modifyIndex],
  ]);
  const workload =
    jobAcl &&
    keyValues([
      ["Namespace", jobAcl.namespace],
      ["JobID", jobAcl.jobId],
      ["Group", jobAcl.group],
      ["Task", jobAcl.task],
    ]);
  return [facts, ...(workload ? [`Associated Workload\n${workload}`] : []), "Rules", rules].join("\n\n");
}
