import { parseDuration } from "#core/values";
import { runClear, runRoot, runSplit, type SplitOutcome, systemMesh } from "#cli/mesh";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { consulFlags, consulOf } from "./flags.ts";

export const command: Command = {
  path: ["mesh", "split"],
  summary: "Splits a service's traffic between its versions",
  usage: "SERVICE SUBSET=PERCENT … [options]",
  help:
    "Writes the versions into the service's resolver in Consul and their shares into its splitter. Shares are in per cent,\n" +
    "in steps of 0.01. Entries that Drover did not write are only changed with -force.",
  usesApi: false,
  takesLateOptions: true,
  flags: [
    {
      name: "subset-by",
      type: "text",
      value: "key",
      help: "Metadata key that holds the version of an instance. Default version.",
    },
    { name: "wait", type: "bool", help: "Waits until the Envoy of every caller on this machine uses the shares." },
    { name: "wait-timeout", type: "text", value: "duration", help: "Longest time to wait. Default 30s." },
    {
      name: "clear",
      type: "bool",
      help: "Removes the splitter and the subsets, so that all instances get requests, whatever their version.",
    },
    {
      name: "force",
      type: "bool",
      help: "Overwrites Consul entries that somebody else wrote, and ends a canary of the service.",
    },
    ...consulFlags("service:write on the service"),
  ],
  run,
};

const DEFAULT_WAIT = "30s";

async function run(context: Context): Promise<number> {
  const { flags, args, io, signal } = context;
  const [service, ...shares] = args;
  const consul = consulOf(flags);
  const mesh = systemMesh(context.env, { level: "error", json: false });
  if (service === undefined) return failUsage(context, "This command takes a SERVICE and shares");
  if (flags.bool("clear")) {
    if (shares.length > 0) return failUsage(context, "-clear takes the SERVICE only");
    const cleared = await runClear({ consul, service, force: flags.bool("force"), signal }, mesh);
    if (!cleared.ok) return fail(context, "", cleared.failure);
    const lines = cleared.value.map((name) => `Cleared ${name}\n`);
    const effect = `All instances of ${service} get requests now, whatever their version\n`;
    const isUnsplit = cleared.value.includes(`service-resolver/${service}`);
    io.out(lines.length === 0 ? "Nothing to clear\n" : [...lines, ...(isUnsplit ? [effect] : [])].join(""));
    return 0;
  }
  if (shares.length === 0)
    return failUsage(context, `Name the versions of ${service} and their shares, such as v1=95 v2=5`);
  const waitNs = parseDuration(flags.text("wait-timeout") ?? DEFAULT_WAIT);
  if (typeof waitNs === "string") return failUsage(context, `-wait-timeout: ${waitNs}`);
  const done = await runSplit(
    {
      consul,
      service,
      shares,
      key: flags.text("subset-by") ?? "version",
      force: flags.bool("force"),
      waitMs: flags.bool("wait") ? waitNs / 1e6 : undefined,
      signal,
    },
    mesh,
  );
  if (!done.ok) return fail(context, "", done.failure);
  io.out(describe(service, done.value, runRoot(context.env)));
  return done.value.isConfirmed === false ? 1 : 0;
}

function describe(service: string, { shares, callers, isConfirmed, requests }: SplitOutcome, root: string): string {
  const lines = [`${service}: ${shares.map(({ subset, percent }) => `${subset}=${percent}`).join(" ")}`];
  if (callers) {
    if (callers.length === 0) lines.push(`No caller of ${service} is recorded in ${root}`);
    else lines.push(`Applied by ${callers.map((caller) => caller.proxyId).join(", ")}`);
    lines.push("Callers on other machines are not measured");
    if (isConfirmed === true) lines.push(`Confirmed by ${requests} requests`);
    if (isConfirmed === undefined) lines.push(`Not confirmed by traffic (${requests} requests)`);
    if (isConfirmed === false)
      lines.push(`The traffic does not match the shares, as counted over ${requests} requests`);
  }
  return `${lines.join("\n")}\n`;
}
