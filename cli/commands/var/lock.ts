import { err, failure, ok, type Result } from "#core/base";
import { Variable } from "#core/model";
import { parseDuration } from "#core/values";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";
import { Child } from "./child.ts";
import { inputFlag, splitArguments, variableOf } from "./input.ts";
import { Lease } from "./lease.ts";
import { putVariable } from "./write.ts";

const DEFAULT_RETRIES = 5;
const GRACE_MS_MAX = 5_000;

export const command: Command = {
  path: ["var", "lock"],
  summary: "Put a lock on a variable and run a child command if operation is successful",
  usage: "[options] [<path>] [@<file>] <command>...",
  help: `Waits for the lock of a variable, runs a command while it renews the lock, and then releases it.
The exit code is that of the command. If the lock is lost, the command is stopped and the exit code is 1.`,
  usesApi: true,
  passesArgumentsOn: true,
  handlesSignals: true,
  flags: [
    {
      name: "backoff",
      type: "text",
      value: "duration",
      help: "The pause after a failed request for the lock. Default 1s.",
    },
    {
      name: "delay",
      type: "text",
      value: "duration",
      help: "The time for which an expired lock stays unavailable to others. Default 15s.",
    },
    { name: "early-return", type: "bool", help: "Exits with 1 instead of waiting if somebody else holds the lock." },
    inputFlag,
    {
      name: "max-retry",
      type: "int",
      value: "count",
      help: `The number of times to repeat a failed request for the lock. Default ${DEFAULT_RETRIES}.`,
    },
    { name: "shell", type: "bool", help: "Joins the words of the command and passes them to $SHELL. Default true." },
    {
      name: "ttl",
      type: "text",
      value: "duration",
      help: "The time after which the lock expires unless it is renewed. Default 15s.",
    },
    { name: "verbose", type: "bool", help: "Says when the lock is acquired and released." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, env } = context;
  const given = splitArguments(args);
  const words = given.rest[0] === "--" ? given.rest.slice(1) : given.rest;
  if (!words[0] || words[0].startsWith("-"))
    return failUsage(context, "This command takes at least two arguments: <path> <command>");
  const backoffNs = parseDuration(flags.text("backoff") ?? "1s");
  if (typeof backoffNs === "string") return failUsage(context, `Invalid value for "-backoff": ${backoffNs}`);
  const variable = await variableOf(context, given);
  if (!variable.ok) return fail(context, "", variable.failure);
  const lock = { id: "", ttl: flags.text("ttl") ?? "", lockDelay: flags.text("delay") ?? "" };
  const lease = await acquire(context, { ...variable.value, lock }, backoffNs / 1e6);
  if (!lease.ok) return fail(context, "Lock error:locks: ", lease.failure);
  const usesShell = !flags.has("shell") || flags.bool("shell");
  return runWhileHeld(context, lease.value, usesShell ? [env["SHELL"] || "/bin/sh", "-c", words.join(" ")] : words);
}

async function acquire(context: Context, wanted: Variable, backoffMs: number): Promise<Result<Lease>> {
  const { flags } = context;
  for (let failures = 0, hasWaited = false; ; ) {
    const askedAtMs = performance.now();
    const held = await putVariable(context, wanted, { "lock-acquire": true });
    if (held.ok) return ok(new Lease(context, held.value, askedAtMs));
    const { code } = held.failure;
    if (code === "conflict" && !flags.bool("early-return")) {
      if (!hasWaited) hint(context, `somebody else holds the lock of ${wanted.path}, so this command waits`);
      [failures, hasWaited] = [0, true];
      if (await becomesFree(context, wanted)) continue;
    } else if (
      ["conflict", "bad_request", "denied"].includes(code) ||
      ++failures > (flags.int("max-retry") ?? DEFAULT_RETRIES)
    )
      return held;
    await context.sleep(backoffMs);
  }
}

/** Waits until the variable has no lock. Returns false if a request fails. */
async function becomesFree({ api }: Context, { namespace, path }: Variable): Promise<boolean> {
  for (let index = 0; ; ) {
    const read = await api.read("variable.read", Variable, {
      params: { path },
      query: { namespace: namespace || undefined, index },
    });
    if (!read.ok || !read.value.lock) return read.ok;
    index = read.value.modifyIndex;
  }
}

async function runWhileHeld(context: Context, lease: Lease, words: readonly string[]): Promise<number> {
  const { flags, io } = context;
  if (lease.hasExpired) {
    await lease.release();
    const message = "the command was not started, because the lock was granted too late and may have expired";
    return fail(context, "Lock error: ", failure("timeout", message, { hint: "try again, or choose a longer -ttl" }));
  }
  if (flags.bool("verbose")) io.err("The lock is acquired\n");
  const child = new Child(words);
  const lost = lease.lost.then((reason) =>
    err(reason.code, `the command was stopped: ${reason.message}`, { hint: reason.hint }),
  );
  const ended = await Promise.race([child.ended, lost]);
  // The command must have exited before the lock delay is over, because the next holder may start then. The grace
  // period is therefore at most half of that delay.
  await child.stop(Math.min(lease.delayMs / 2, GRACE_MS_MAX));
  const released = await lease.release();
  if (!ended.ok) return fail(context, "Lock error: ", ended.failure);
  if (!released.ok) io.err(`The lock could not be released, and will expire instead: ${released.failure.message}\n`);
  else if (flags.bool("verbose")) io.err("The lock is released\n");
  return ended.value;
}
