import { ApiClient } from "#core/api";
import { err, type Failure, failure, ok, type Result } from "#core/base";
import { parseDuration } from "#core/values";
import { runMove } from "#cli/moving";
import { type Command, type Context, fail, failUsage, HttpTransport } from "#cli/shell";

const JOBS_AT_ONCE_MAX = 64;
const OTHER_ANSWER_BYTES_MAX = 128 * 1024 * 1024;

export const command: Command = {
  path: ["import"],
  summary: "Move jobs and their data from or to a Nomad cluster",
  usage: "[options] -from <url> | -to <url>",
  help: `Moves node pools, namespaces, ACL policies and roles, variables, volumes and jobs between this region and
a region of another cluster, which may run Nomad or Drover. It shows a plan and asks before it changes anything.
It replaces nothing without -overwrite, and stops nothing without -stop-source. Run it again to continue.

The general options describe this cluster, and the options that begin with -other describe the other one.
Each object has a key such as job:default/web or policy:reader. In options, * stands for any characters.

The exit code is 2 if objects are in conflict or blocked, and 1 after an error.`,
  usesApi: true,
  // A handover that is about to start its job in the target must still do so, and remove its marker.
  writesAfterInterrupt: true,
  flags: [
    { name: "from", type: "text", value: "url", help: "Moves objects from the cluster at this address." },
    { name: "to", type: "text", value: "url", help: "Moves objects to the cluster at this address." },
    { name: "plan", type: "bool", help: "Shows the plan and changes nothing." },
    { name: "y", type: "bool", help: "Does not ask for confirmation." },
    { name: "only", type: "list", value: "key", help: "Moves only the objects that match. It can be repeated." },
    { name: "except", type: "list", value: "key", help: "Leaves out the objects that match. It can be repeated." },
    {
      name: "overwrite",
      type: "list",
      value: "key",
      help: "Replaces the matching objects if they differ in the target. It can be repeated.",
    },
    {
      name: "job-by-job",
      type: "bool",
      help: "Waits until each job is healthy in the target, and ends at the first one that fails.",
    },
    {
      name: "stop-source",
      type: "bool",
      help: "Moves job by job, and stops each job in the source once it is healthy in the target. Periodic jobs and jobs with a volume for one user are stopped first.",
    },
    { name: "parallel", type: "int", value: "count", help: "Moves job by job, but this many at a time. Default 1." },
    {
      name: "timeout",
      type: "text",
      value: "duration",
      help: "The longest wait for a job to become healthy or to stop. Default 10m.",
    },
    { name: "partial", type: "bool", help: "Accepts tokens that are not management tokens, and moves what they see." },
    {
      name: "other-token",
      type: "text",
      value: "token",
      help: "The token for the other cluster. Also DROVER_OTHER_TOKEN.",
    },
    {
      name: "other-region",
      type: "text",
      value: "region",
      help: "The region of the other cluster. The default is that of its agent.",
    },
    {
      name: "other-ca-cert",
      type: "text",
      value: "path",
      help: "The authority that signed the other agent's certificate.",
    },
    { name: "other-client-cert", type: "text", value: "path", help: "The certificate to present to the other agent." },
    { name: "other-client-key", type: "text", value: "path", help: "The key of that certificate." },
    { name: "other-tls-server-name", type: "text", value: "name", help: "The name in the other agent's certificate." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, env } = context;
  if (args.length > 0 || flags.has("from") === flags.has("to"))
    return failUsage(context, "This command takes either -from or -to, and no arguments");
  const address = flags.text("from") ?? flags.text("to") ?? "";
  const refusal = refuseSettings(context, address);
  if (refusal) return fail(context, "Error: ", refusal);
  const pace = paceOf(context);
  if (!pace.ok) return fail(context, "Error: ", pace.failure);
  const transport = new HttpTransport({
    address,
    token: flags.text("other-token") ?? env["DROVER_OTHER_TOKEN"] ?? "",
    answerBytesMax: OTHER_ANSWER_BYTES_MAX,
    tls: {
      ca: flags.text("other-ca-cert"),
      cert: flags.text("other-client-cert"),
      key: flags.text("other-client-key"),
      serverName: flags.text("other-tls-server-name"),
    },
  });
  const own = { api: context.api, address: context.address, isOwn: true };
  const other = { api: new ApiClient(transport, { region: flags.text("other-region") }), address, isOwn: false };
  return runMove(context, {
    ...(flags.has("from") ? { source: other, target: own } : { source: own, target: other }),
    ...pace.value,
    only: flags.list("only"),
    except: flags.list("except"),
    overwrite: flags.list("overwrite"),
    stopsSource: flags.bool("stop-source"),
    allowsPartial: flags.bool("partial"),
    consent: flags.bool("plan") ? "plan-only" : flags.bool("y") ? "given" : "ask",
  }).finally(() => transport.close());
}

function refuseSettings({ flags, env }: Context, address: string): Failure | undefined {
  // Other commands fall back on Nomad's variables. Here, that could send the token of one cluster to the other.
  for (const [option, name] of Object.entries({ address: "ADDR", token: "TOKEN" }))
    if (env[`NOMAD_${name}`] && !env[`DROVER_${name}`] && !flags.has(option))
      return failure("invalid", `NOMAD_${name} is set, and could be meant for either cluster`, {
        hint: `unset it, or give the ${option} of the Drover cluster with -${option} or DROVER_${name}`,
      });
  if (/^[^/]*\/\/[^/]*@/.test(address))
    return failure("invalid", "the URL must not contain a password", { hint: "give a token with -other-token" });
  if (!flags.has("namespace")) return undefined;
  return failure("invalid", "-namespace does not apply to this command", {
    hint: "select a namespace with -only namespace:NAME -only '*:NAME/*'",
  });
}

function paceOf({ flags }: Context): Result<{ jobsAtOnce: number | undefined; timeoutMs: number }> {
  const timeoutNs = parseDuration(flags.text("timeout") ?? "10m");
  if (typeof timeoutNs === "string") return err("invalid", `-timeout needs a duration such as 10m: ${timeoutNs}`);
  const jobsAtOnce = flags.int("parallel") ?? (flags.bool("job-by-job") || flags.bool("stop-source") ? 1 : undefined);
  if (jobsAtOnce !== undefined && (jobsAtOnce < 1 || jobsAtOnce > JOBS_AT_ONCE_MAX))
    return err("invalid", `-parallel must be between 1 and ${JOBS_AT_ONCE_MAX}`);
  return ok({ jobsAtOnce, timeoutMs: timeoutNs / 1e6 });
}
