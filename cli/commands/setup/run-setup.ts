import { err, type Failure, failure, failureOf, ok, type Result } from "#core/base";
import type { KeySource, Resource, Setup } from "#cli/setup";
import { confirm, type Context, fail, type Flag, readTextFile } from "#cli/shell";

export const setupFlags: readonly Flag[] = [
  {
    name: "jwks-url",
    type: "text",
    value: "url",
    help: "The URL from which Consul or Vault fetches the keys that verify the identities of tasks. The default is the agent's address followed by /.well-known/jwks.json.",
  },
  { name: "jwks-ca-file", type: "text", value: "path", help: "The CA certificate for an HTTPS -jwks-url." },
  { name: "destroy", type: "bool", help: "Removes everything that this command creates." },
  { name: "y", type: "bool", help: "Does not ask for confirmation." },
];

/**
 * Creates the resources that are missing or, with `-destroy`, removes those that exist. After a failure, running the
 * command again continues the work.
 */
export async function runSetup(context: Context, open: (keys: KeySource) => Result<Setup>): Promise<number> {
  const keys = keySourceOf(context);
  if (!keys.ok) return fail(context, "Error: ", keys.failure);
  const setup = open(keys.value);
  if (!setup.ok) return fail(context, "Error: ", setup.failure);
  return change(context, setup.value, keys.value).finally(() => setup.value.close());
}

function keySourceOf({ flags, address }: Context): Result<KeySource> {
  const [url = `${address}/.well-known/jwks.json`, caFile] = [flags.text("jwks-url"), flags.text("jwks-ca-file")];
  try {
    return ok({ url, caPem: caFile ? readTextFile(caFile) : "" });
  } catch (error) {
    return err("io", `cannot read -jwks-ca-file: ${failureOf(error).message}`);
  }
}

async function change(context: Context, setup: Setup, keys: KeySource): Promise<number> {
  const { flags, io } = context;
  const { address, resources } = setup;
  const action = flags.bool("destroy") ? "remove" : "create";
  const pending: Resource[] = [];
  for (const resource of action === "remove" ? resources.toReversed() : resources) {
    const exists = await resource.exists();
    if (!exists.ok)
      return fail(context, `Error reading the ${resource.name}: `, withAdvice(exists.failure, setup, keys));
    if (exists.value === (action === "remove")) pending.push(resource);
  }
  if (pending.length === 0) {
    io.out(`There is nothing to ${action} at ${address}.\n`);
    return 0;
  }
  io.out(`To ${action} at ${address}:\n${pending.map(({ name }) => `  ${name}\n`).join("")}`);
  if (flags.bool("check")) return 1;
  if (!flags.bool("y") && !(process.stdin.isTTY && (await confirm(context, "Continue?"))))
    return fail(context, "", failure("cancelled", "Nothing was changed.", { hint: "confirm with -y" }));
  for (const resource of pending) {
    if (context.signal.aborted) {
      const message = `The command was interrupted before it could ${action} the ${resource.name}.`;
      return fail(context, "", failure("cancelled", message, { hint: "run it again to continue" }));
    }
    const done = await resource[action]();
    if (!done.ok)
      return fail(context, `Error: cannot ${action} the ${resource.name}: `, withAdvice(done.failure, setup, keys));
  }
  io.out("Done.\n");
  return 0;
}

function withAdvice(reason: Failure, { address, hintFor }: Setup, { url }: KeySource): Failure {
  const hint = /checking jwks/i.test(reason.message)
    ? `the server at ${address} must be able to fetch ${url}; is the agent running, and can that server reach it? Check -jwks-url and -jwks-ca-file, and run this command again`
    : hintFor(reason);
  return hint === undefined ? reason : { ...reason, hint };
}
