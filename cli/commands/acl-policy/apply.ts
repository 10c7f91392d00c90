import { type Command, type Context, fail, failUsage, hint, readInput } from "#cli/shell";

const NEEDED_FLAGS = [
  ["job", "namespace"],
  ["group", "job"],
  ["task", "group"],
] as const;

export const command: Command = {
  path: ["acl", "policy", "apply"],
  summary: "Create or update an ACL policy",
  usage: "[options] <name> <path>",
  help: "Stores the rules of a file as a policy. The path - stands for the standard input. With -namespace, the tasks of\nthat namespace get the policy through their identities. -job, -group and -task narrow this down.",
  usesApi: true,
  flags: [
    { name: "description", type: "text", value: "text", help: "Says what the policy is for." },
    { name: "job", type: "text", value: "id", help: "Gives the policy only to this job. Needs -namespace." },
    { name: "group", type: "text", value: "name", help: "Gives the policy only to this group. Needs -job." },
    { name: "task", type: "text", value: "name", help: "Gives the policy only to this task. Needs -group." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  const [name, path] = args;
  if (name === undefined || path === undefined || args.length > 2)
    return failUsage(context, "This command takes two arguments: <name> and <path>");
  const lacking = NEEDED_FLAGS.find(([flag, needed]) => flags.text(flag) && !flags.text(needed));
  if (lacking) return failUsage(context, `-${lacking[1]} is required if -${lacking[0]} is set`);
  const rules = await readInput(context, path);
  if (!rules.ok) return fail(context, "Failed to read file: ", rules.failure);
  const policy = { Name: name, Description: flags.text("description"), Rules: rules.value, JobACL: bindingOf(context) };
  const answer = await api.call("acl.policy.put", { params: { name }, body: JSON.stringify(policy) });
  if (!answer.ok) return fail(context, "Error writing ACL policy: ", answer.failure);
  io.out(`Successfully wrote ${JSON.stringify(name)} ACL policy!\n`);
  if (policy.JobACL && !flags.text("job"))
    hint(context, `all tasks in the namespace ${flags.text("namespace")} now have this policy`);
  return 0;
}

/**
 * Returns the workloads that get the policy. Only `-namespace` counts here. A namespace from an environment variable
 * could give the policy to tasks by accident.
 */
function bindingOf({ flags }: Context): object | null {
  if (!flags.text("namespace")) return null;
  return {
    Namespace: flags.text("namespace"),
    JobID: flags.text("job"),
    Group: flags.text("group"),
    Task: flags.text("task"),
  };
}
