import { ok, type Result } from "#core/base";
import { checkCall, systemMesh } from "#cli/mesh";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { isAllocationId, proxyNamed } from "./allocations.ts";
import { consulFlags, consulOf } from "./flags.ts";

export const command: Command = {
  path: ["mesh", "check"],
  summary: "Says whether one service may call another",
  usage: "SOURCE DESTINATION [options]",
  help: "Says whether Consul's intentions allow the call, and which intention decides. Exits 0 if it is allowed, 2 if not.\nSOURCE and DESTINATION are names of services, or IDs of allocations that have a proxy.",
  usesApi: false,
  takesLateOptions: true,
  flags: [
    { name: "path", type: "text", value: "path", help: "Path of the HTTP request, if intentions depend on it." },
    { name: "method", type: "text", value: "method", help: "Method of the HTTP request. Default GET." },
    { name: "force", type: "bool", help: "Accepts services that are not in Consul's catalogue." },
    ...consulFlags("intentions:read on the destination"),
  ],
  run,
};

const EXIT_DENIED = 2;

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  if (args.length !== 2) return failUsage(context, "This command takes two arguments: SOURCE DESTINATION");
  const [from, to] = await Promise.all([serviceOf(context, args[0] ?? ""), serviceOf(context, args[1] ?? "")]);
  if (!from.ok) return fail(context, "", from.failure);
  if (!to.ok) return fail(context, "", to.failure);
  const [source, destination] = [from.value, to.value];
  const path = flags.text("path");
  if (path !== undefined && !path.startsWith("/")) return failUsage(context, "-path: the path must begin with a slash");
  const method = (flags.text("method") ?? "GET").toUpperCase();
  const request = path === undefined ? undefined : { path, method };
  const verdict = await checkCall(
    { consul: consulOf(flags), source, destination, request, force: flags.bool("force") },
    systemMesh(context.env, { level: "error", json: false }),
  );
  if (!verdict.ok) return fail(context, "", verdict.failure);
  const { isAllowed, by } = verdict.value;
  const reason = by
    ? `by the intention ${by.SourceName} => ${by.DestinationName} (precedence ${by.Precedence}${by.ID ? `, ${by.ID}` : ""})`
    : "by default: no intention names them";
  io.out(`${source} => ${destination}: ${isAllowed ? "allowed" : "denied"} ${reason}\n`);
  return isAllowed ? 0 : EXIT_DENIED;
}

/**
 * Resolves an allocation ID to the name of its service, and returns any other word unchanged. The lookup is skipped
 * with `-token`, because it would send the Consul token to the Drover agent.
 */
async function serviceOf(context: Context, word: string): Promise<Result<string>> {
  if (!isAllocationId(word) || context.flags.has("token") || context.flags.bool("force")) return ok(word);
  const proxy = await proxyNamed(context, word);
  return proxy.ok ? ok(proxy.value.Service) : proxy;
}
