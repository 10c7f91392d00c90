import { ok, type Result } from "#core/base";
import { configOf } from "#cli/mesh";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { proxyNamed } from "./allocations.ts";

export const command: Command = {
  path: ["mesh", "config"],
  summary: "Shows the configuration of a mesh proxy's Envoy",
  usage: "PROXY [options]",
  help: "Prints the configuration that a proxy's Envoy uses. PROXY is the ID of a proxy, of its service instance or of its\nallocation, or the name of a service that has only one proxy.\nWith -diff, it shows only how that differs from the configuration that was sent, and exits with 1 if there are differences.\nEach line then begins with - (missing), ~ (other version), ! (refused) or + (superfluous).",
  usesApi: true,
  takesLateOptions: true,
  flags: [{ name: "diff", type: "bool", help: "Shows the differences only." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const [name] = args;
  if (name === undefined || args.length > 1) return failUsage(context, "This command takes one argument: PROXY");
  const report = await reportOf(context, name);
  if (!report.ok) return fail(context, "", report.failure);
  const { proxyId, held, differences } = report.value;
  if (flags.bool("diff")) {
    io.out(
      differences.length === 0
        ? `${proxyId} has the configuration that was sent to it\n`
        : `${differences.join("\n")}\n`,
    );
    return differences.length === 0 ? 0 : 1;
  }
  const shown = Object.fromEntries(held.map(({ kind, name: of, config }) => [`${kind} ${of}`, config]));
  io.out(`${JSON.stringify(shown, undefined, 2)}\n`);
  return 0;
}

interface Report {
  readonly proxyId: string;
  readonly held: readonly { readonly kind: string; readonly name: string; readonly config: unknown }[];
  readonly differences: readonly string[];
}

/** Looks among the proxies of this machine first, and then among those of the region's allocations. */
async function reportOf(context: Context, name: string): Promise<Result<Report>> {
  const local = await configOf(name, context.env);
  if (local.ok || local.failure.code !== "not_found") return local;
  const found = await proxyNamed(context, name);
  if (!found.ok && found.failure.code === "bad_request") return found;
  if (!found.ok)
    return {
      ok: false,
      failure: { ...local.failure, message: `${local.failure.message}\nIn the region: ${found.failure.message}` },
    };
  const { ProxyID: proxyId, Resources: resources, Differences: differences = [] } = found.value;
  return ok({
    proxyId,
    differences,
    held: resources.map((each) => ({ kind: each.Kind, name: each.Name, config: each.Config })),
  });
}
