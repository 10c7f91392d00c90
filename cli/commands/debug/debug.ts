import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { err, failureOf, ok, product, type Result } from "#core/base";
import { parseDuration } from "#core/values";
import { Bundle } from "#cli/diagnosis";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";
import { Capture, type Plan } from "./capture.ts";
import { findTargets } from "./targets.ts";

const DURATION_MAX_MS = 24 * 3_600_000;
/**
 * The minimum length of a token that is redacted. A shorter value is not a credential, and removing it everywhere would
 * garble the files.
 */
const SECRET_LENGTH_MIN = 8;

export const command: Command = {
  path: ["operator", "debug"],
  aliases: [["debug"]],
  summary: "Build a debug archive",
  usage: "[options]",
  help: `Watches the region for a while, and writes an archive with its state, and with the logs and profiles of its agents.
The archive contains no tokens, variables, keys or specifications of jobs. Ctrl-C ends the capture early.`,
  usesApi: true,
  flags: [
    { name: "duration", type: "text", value: "duration", help: "How long to watch. Default 2m." },
    { name: "event-index", type: "int", value: "index", help: "Captures events from this index on." },
    {
      name: "event-topic",
      type: "text",
      value: "topics",
      help: "Captures these events, such as Job,Node:ID, or all. Default none.",
    },
    {
      name: "interval",
      type: "text",
      value: "duration",
      help: "The time between two captures of the state. Default 30s.",
    },
    { name: "log-level", type: "text", value: "level", help: "The lowest level of the logs. Default debug." },
    {
      name: "max-nodes",
      type: "int",
      value: "count",
      help: "Limits -node-id=all to this many nodes, or not at all with 0. Default 10.",
    },
    { name: "node-class", type: "text", value: "class", help: "Limits -node-id=all to the nodes of this class." },
    { name: "node-id", type: "text", value: "nodes", help: "The nodes, separated by commas. Default all." },
    { name: "output", type: "text", value: "folder", help: "Writes the files into this folder instead of an archive." },
    {
      name: "pprof-duration",
      type: "text",
      value: "duration",
      help: "The length of each profile, at most 1m. Default 1s.",
    },
    {
      name: "server-id",
      type: "text",
      value: "servers",
      help: "The servers, separated by commas, or leader. Default all.",
    },
    { name: "stale", type: "bool", help: "Lets any server answer. Use this while the region has no leader." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io, program, nowMs } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const timing = timingOf(context);
  if (!timing.ok) return failUsage(context, timing.failure.message);
  const reached = await api.call("agent.health", { query: { type: "none" } });
  if (!reached.ok && reached.failure.code === "unavailable")
    return fail(context, "Error reaching the agent: ", reached.failure);
  const targets = await findTargets(context);
  if (!targets.ok) return fail(context, "", targets.failure);
  io.out(`Capturing ${targets.value.map(({ folder }) => folder).join(", ")} for ${timing.value.durationMs / 1000} s\n`);
  const name = `${program}-debug-${new Date(nowMs())
    .toISOString()
    .replace(/:|\.\d+/g, "")
    .replace("T", "-")}`;
  try {
    return await writeBundle(context, { ...timing.value, ...choicesOf(context), targets: targets.value }, name);
  } catch (error) {
    return fail(context, "Error writing the bundle: ", {
      ...failureOf(error),
      hint: "choose another folder with -output",
    });
  }
}

async function writeBundle(context: Context, plan: Plan, name: string): Promise<number> {
  const { flags, io } = context;
  const output = flags.text("output");
  // The files are collected beside the archive, so that a folder that cannot be written is noticed before the capture.
  const folder = output === undefined ? mkdtempSync(`${name}-`) : join(output, name);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const bundle = new Bundle(folder, secretsOf(context));
  try {
    await new Capture(context, plan, bundle).run();
    const index = { Version: product.version, Files: bundle.files, Problems: Object.fromEntries(bundle.problems) };
    bundle.append("index.json", `${JSON.stringify(index, null, 2)}\n`);
    if (output === undefined) await bundle.archive(`${name}.tar.gz`, name);
  } finally {
    if (output === undefined) rmSync(folder, { recursive: true });
  }
  io.out(output === undefined ? `Created debug archive: ${name}.tar.gz\n` : `Created debug directory: ${folder}\n`);
  const [first] = bundle.problems;
  if (first) io.err(`Files not captured: ${bundle.problems.size} (see index.json). The first is ${first.join(": ")}\n`);
  hint(context, "the bundle shows names, addresses and error messages; look through it before you share it");
  return 0;
}

function timingOf(context: Context): Result<Pick<Plan, "durationMs" | "intervalMs" | "profileSeconds">> {
  const duration = durationOf(context, "duration", "2m");
  const interval = durationOf(context, "interval", "30s");
  const profile = durationOf(context, "pprof-duration", "1s");
  if (!duration.ok) return duration;
  if (!interval.ok) return interval;
  if (!profile.ok) return profile;
  return ok({
    durationMs: duration.value,
    intervalMs: interval.value,
    profileSeconds: Math.ceil(profile.value / 1000),
  });
}

function durationOf({ flags }: Context, flag: string, byDefault: string): Result<number> {
  const durationMs = Number(parseDuration(flags.text(flag) ?? byDefault)) / 1e6;
  if (durationMs > 0 && durationMs <= DURATION_MAX_MS) return ok(durationMs);
  return err("invalid", `-${flag} must be a duration such as ${byDefault}, and at most 24h`);
}

function choicesOf({ flags }: Context): Pick<Plan, "logLevel" | "eventTopics" | "eventIndex" | "allowsStale"> {
  const topics = (flags.text("event-topic") ?? "none").split(",").filter((topic) => topic !== "none");
  return {
    logLevel: flags.text("log-level") ?? "debug",
    eventTopics: topics.map((topic) => (topic === "all" ? "*" : topic)),
    eventIndex: flags.int("event-index"),
    allowsStale: flags.bool("stale"),
  };
}

/** Returns the tokens that the operator has given to this command, or has in the environment for other programs. */
function secretsOf({ flags, env }: Context): string[] {
  const values = Object.entries(env).flatMap(([name, value]) => (name.endsWith("_TOKEN") ? [value] : []));
  return [flags.text("token"), ...values].filter((value = ""): value is string => value.length >= SECRET_LENGTH_MIN);
}
