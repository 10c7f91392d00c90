import { accessSync, constants, existsSync } from "node:fs";
import { hostname } from "node:os";
import { err, messageWithHint, ok, product, type Result } from "#core/base";
import { type AgentOptions, checkOnThisMachine, checkTelemetry, loadConfig, resolveOptions } from "#cli/agent";
import { type Command, type Context, fail } from "#cli/shell";

export const command: Command = {
  path: ["config", "validate"],
  summary: "Validate config files/directories",
  usage: "<path> [<path>...]",
  help: "Merges configuration files and folders as `agent -config` does, and makes the checks with which an agent starts.\nIt also checks the certificates, host volumes and network interface that the configuration names. A problem with\nthem is an error if you can write to the data directory, and otherwise a warning, so the command works on any machine.\nIt does not check whether ports are free, and starts no plugins.",
  usesApi: false,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, io } = context;
  if (args.length === 0) {
    io.err("Must specify at least one config file or directory\n");
    return 1;
  }
  const broken = args.flatMap((path) => {
    const loaded = existsSync(path) ? loadConfig([path]) : err("not_found", `stat ${path}: no such file or directory`);
    return loaded.ok ? [] : [`\t* Error loading configuration from ${path}: ${loaded.failure.message}\n`];
  });
  if (broken.length > 0) {
    io.err(`${broken.length} ${broken.length === 1 ? "error" : "errors"} occurred:\n${broken.join("")}\n\n`);
    return 1;
  }
  const warnings = await check(context);
  if (!warnings.ok) return fail(context, "Configuration is invalid: ", warnings.failure);
  for (const warning of warnings.value) io.err(`WARNING: ${warning}\n`);
  io.out("Configuration is valid!\n");
  return 0;
}

/** Checks the merged settings, and returns the warnings about them. */
async function check({ args, program, nowMs }: Context): Promise<Result<string[]>> {
  const loaded = loadConfig(args);
  if (!loaded.ok) return loaded;
  const options = resolveOptions(loaded.value.settings, { dev: false, servers: undefined }, hostname());
  if (!options.ok) return options;
  const telemetry = await checkTelemetry(options.value);
  if (!telemetry.ok) return telemetry;
  const warnings = [...loaded.value.warnings, ...risksOf(options.value, program)];
  // Scripts written for Nomad expect the command to look at nothing but the configuration.
  const here = program === product.compatibleName ? ok(undefined) : checkOnThisMachine(options.value, nowMs());
  if (here.ok) return ok(warnings);
  if (isWritable(options.value.dataDir)) return here;
  return ok([...warnings, `The agent would not start on this machine: ${messageWithHint(here.failure)}`]);
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

function risksOf({ settings: { tls, server }, serverEnabled }: AgentOptions, program: string): string[] {
  const name = program === product.compatibleName ? "Nomad" : product.displayName;
  const expected = serverEnabled ? (server?.bootstrap_expect ?? 0) : 0;
  return [
    ...(tls?.http && tls.rpc ? [] : [`mTLS is not configured - ${name} is not secure without mTLS!`]),
    ...(expected === 1 ? ["Bootstrap mode enabled! Potentially unsafe operation."] : []),
    ...(expected > 0 && expected % 2 === 0
      ? [`${expected} servers survive no more failures than ${expected - 1}.`]
      : []),
  ];
}
