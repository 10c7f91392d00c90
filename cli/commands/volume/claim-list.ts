import { HostVolumeClaim } from "#core/model";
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

export const command: Command = {
  path: ["volume", "claim", "list"],
  summary: "List the claims on sticky volumes",
  usage: "[options]",
  help: "Lists the claims that tie instances of groups to their sticky volumes.",
  usesApi: true,
  flags: [
    { name: "group", type: "text", value: "name", help: "Lists only the claims of groups with this name." },
    { name: "job", type: "text", value: "id", help: "Lists only the claims of this job." },
    ...jsonAndTemplateFlags,
    { name: "verbose", type: "bool", help: "Shows ids in full." },
    { name: "volume-name", type: "text", value: "name", help: "Lists only the claims on volumes with this name." },
  ],
  run,
};

const FAILED = "Error listing task group host volume claims: ";

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const query = { job_id: flags.text("job"), task_group: flags.text("group"), volume_name: flags.text("volume-name") };
  if (wantsFormatted(context)) {
    const answer = await api.call("claims.list", { query });
    return answer.ok ? showFormatted(context, answer.value.body) : fail(context, FAILED, answer.failure);
  }
  const claims = await api.list("claims.list", HostVolumeClaim, { query });
  if (!claims.ok) return fail(context, FAILED, claims.failure);
  io.out(`${claimTable(claims.value, flags.bool("verbose"))}\n`);
  return 0;
}

function claimTable(claims: readonly HostVolumeClaim[], verbose: boolean): string {
  if (claims.length === 0) return "No task group host volume claims found";
  const show = idShower(verbose);
  const rows = claims.map((claim) => [
    show(claim.id),
    claim.namespace,
    claim.jobId,
    show(claim.volumeId),
    claim.volumeName,
    `${claim.taskGroupName}[${claim.nameIndex}]`,
    show(claim.nodeId),
  ]);
  return columns([["ID", "Namespace", "Job ID", "Volume ID", "Volume Name", "Instance", "Node ID"], ...rows]);
}
