import { err, failureOf, ok, type Result } from "#core/base";
import {
  askCanary,
  type CanaryCommand,
  type CanaryFile,
  type CanaryPlan,
  type CanaryWatcher,
  commandOf,
  explainCanary,
  explanationText,
  jsonWatcher,
  lineWatcher,
  loadCanaryFiles,
  runCanary,
  systemMesh,
  tableWatcher,
} from "#cli/mesh";
import { type Command, type Context, fail, failUsage, type Flags, readTextFile } from "#cli/shell";
import { planOf } from "./canary-plan.ts";
import { consulFlags, consulOf } from "./flags.ts";

export const command: Command = {
  path: ["mesh", "canary"],
  summary: "Moves a service's traffic to a new version in measured steps",
  usage: "SERVICE [options] | pause|resume|skip|approve|abort SERVICE",
  help:
    "Sends a share of the traffic to the new version, compares its errors and latency with those of the stable version\n" +
    "as the callers on this machine see them, and then takes the next step or returns all traffic to the stable version.\n" +
    "Without -from and -to, the command continues the canary that is under way. The exit code is 0 after a promotion,\n" +
    "2 after a rollback and 3 after an abort. Ctrl-C aborts the canary; a second Ctrl-C ends only the command.\n" +
    "pause, resume, skip, approve and abort can be given from any terminal. Further checks (Prometheus, a web page, a\n" +
    "program) and all settings of webhooks are written in a file; docs/canary.md shows an example.",
  usesApi: false,
  takesLateOptions: true,
  handlesSignals: true,
  flags: [
    { name: "from", type: "text", value: "subset", help: "The stable version." },
    { name: "to", type: "text", value: "subset", help: "The new version." },
    { name: "steps", type: "text", value: "percents", help: "The shares of the new version. Default 5,25,50,100." },
    { name: "interval", type: "text", value: "duration", help: "Time between two checks. Default 30s." },
    {
      name: "warm-up",
      type: "text",
      value: "duration",
      help: "Time at the start of a step that is not measured. Default 10s.",
    },
    {
      name: "max-hold",
      type: "text",
      value: "duration",
      help: "Rolls back a step that is inconclusive for longer. Default 15m.",
    },
    { name: "failed-checks", type: "int", value: "count", help: "Number of failed checks to tolerate. Default 0." },
    {
      name: "max-errors",
      type: "text",
      value: "percent",
      help: "Error rate that is too high. Default: twice the stable version's, at least 1.",
    },
    {
      name: "max-p99",
      type: "text",
      value: "duration",
      help: "99th percentile of latency that is too high. Default: none.",
    },
    { name: "keep", type: "bool", help: "Keeps the splitter after promotion, with all traffic at the new version." },
    { name: "gate", type: "text", value: "percents", help: "Steps that wait for an approval, such as 25,100." },
    {
      name: "testers",
      type: "list",
      value: "rule",
      help: "Requests that go to the new version from the start: header:NAME[=VALUE] or cookie:NAME[=VALUE]. Repeatable.",
    },
    {
      name: "mirror",
      type: "text",
      value: "percent",
      help: "Share of requests to copy to the new version, until it gets all traffic.",
    },
    {
      name: "webhook",
      type: "list",
      value: "url",
      help: "Sends every event to this URL by POST. For a secret URL, write env:NAME or file:PATH. Repeatable.",
    },
    {
      name: "file",
      type: "text",
      value: "path",
      help: "Reads the settings from a file. Options on the command line win.",
    },
    { name: "explain", type: "bool", help: "Only predicts how long each step would take at the current traffic." },
    { name: "json", type: "bool", help: "Writes events as JSON lines." },
    {
      name: "subset-by",
      type: "text",
      value: "key",
      help: "Metadata key that holds the version of an instance. Default version.",
    },
    { name: "force", type: "bool", help: "Overwrites Consul entries that somebody else wrote." },
    ...consulFlags("the rules in docs/canary.md"),
  ],
  run,
};

const exitCodes = { promoted: 0, "rolled-back": 2, aborted: 3 } as const;

async function run(context: Context): Promise<number> {
  const given = await allFlags(context);
  if (!given.ok) return failUsage(context, given.failure.message);
  const { flags, words } = given.value;
  const { file } = given.value;
  const [first = file?.service, second] = words;
  if (words.length === 2 && first !== undefined && second !== undefined) {
    const asked = commandOf(first);
    if (asked) return ask(context, flags, asked, second);
  }
  if (first === undefined || second !== undefined) return failUsage(context, "This command takes one SERVICE");
  if (file && file.service !== first) return failUsage(context, `the file is for ${file.service}, not ${first}`);
  const plan = planOf(flags, first, file);
  if (!plan.ok) return failUsage(context, plan.failure.message);
  if (flags.bool("explain")) return explain(context, flags, plan.value);
  return control(context, flags, first, plan.value, []);
}

interface Given {
  readonly flags: Flags;
  readonly words: readonly string[];
  readonly file: CanaryFile | undefined;
}

/** Merges the command-line options with the settings in the canary file. The command line takes precedence. */
async function allFlags({ flags, args }: Context): Promise<Result<Given>> {
  const file = await fileOf(flags.text("file"));
  if (!file.ok) return file;
  return ok({ flags: flags.over(file.value?.values ?? new Map()), words: args, file: file.value });
}

async function fileOf(path: string | undefined): Promise<Result<CanaryFile | undefined>> {
  if (path === undefined) return ok(undefined);
  const { readCanaryFile } = await loadCanaryFiles();
  try {
    return readCanaryFile(readTextFile(path), path);
  } catch (error) {
    return err("io", `${path}: ${failureOf(error).message}`);
  }
}

async function explain(context: Context, flags: Flags, plan: CanaryPlan | undefined): Promise<number> {
  if (plan === undefined) return failUsage(context, "-explain needs -from and -to");
  const explained = await explainCanary(plan, systemMesh(context.env, { level: "error", json: false }));
  if (!explained.ok) return fail(context, "", explained.failure);
  context.io.out(
    flags.bool("json") ? `${JSON.stringify(explained.value)}\n` : explanationText(explained.value, plan.maxHoldMs),
  );
  return 0;
}

/**
 * Passes a command to the process that controls the canary. If there is no such process, this one carries out an abort
 * itself, and any other command fails.
 */
async function ask(context: Context, flags: Flags, asked: CanaryCommand, service: string): Promise<number> {
  const mesh = systemMesh(context.env, { level: "error", json: false });
  const taken = await askCanary({ consul: consulOf(flags), service, command: asked }, mesh);
  if (!taken.ok) return fail(context, "", taken.failure);
  if (taken.value) {
    context.io.out(`${service}: ${asked}\n`);
    return 0;
  }
  if (asked === "abort") {
    const code = await control(context, flags, service, undefined, ["abort"]);
    return code === exitCodes.aborted ? 0 : code;
  }
  context.io.err(
    `no process controls the canary of ${service}; \`${context.program} mesh canary ${service}\` continues it\n`,
  );
  return 1;
}

async function control(
  context: Context,
  flags: Flags,
  service: string,
  plan: CanaryPlan | undefined,
  inbox: CanaryCommand[],
): Promise<number> {
  const { io, env } = context;
  listen(io.isTerminal && !flags.bool("json"), inbox);
  const watcher = watcherOf(context, flags.bool("json"), service);
  const key = flags.text("subset-by") ?? "version";
  const mesh = systemMesh(env, { level: "error", json: false });
  const ended = await runCanary(
    { consul: consulOf(flags), service, plan, key, force: flags.bool("force"), watcher, inbox },
    mesh,
  );
  if (process.stdin.isTTY) process.stdin.setRawMode(false).unref();
  if (!ended.ok) return fail(context, "", ended.failure);
  if (!flags.bool("json")) io.out(`${service}: ${ended.value.outcome}: ${ended.value.reason}\n`);
  return exitCodes[ended.value.outcome];
}

function watcherOf({ io }: Context, isJson: boolean, service: string): CanaryWatcher {
  const write = (text: string): void => io.out(text);
  if (isJson) return jsonWatcher(write, service);
  return io.isTerminal ? tableWatcher(write) : lineWatcher(write);
}

const keys: ReadonlyMap<string, CanaryCommand> = new Map(
  Object.entries({
    p: "pause",
    r: "resume",
    s: "skip",
    y: "approve",
    a: "abort",
  }),
);

/**
 * Turns key presses and signals into commands. The first signal aborts the canary. A second one exits the process and
 * leaves the canary as it is.
 */
function listen(hasKeys: boolean, inbox: CanaryCommand[]): void {
  let signals = 0;
  const abort = (): void => void (++signals === 1 ? inbox.push("abort") : process.exit(130));
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(name, abort);
  if (!hasKeys || !process.stdin.isTTY) return;
  process.stdin.setRawMode(true);
  process.stdin.on("data", (bytes: Buffer) => {
    const key = bytes.toString();
    if (key === "\u0003") abort();
    const asked = keys.get(key);
    if (asked) inbox.push(asked);
  });
}
