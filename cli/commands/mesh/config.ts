import { configOf } from "#cli/mesh";
import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["mesh", "config"],
  summary: "Shows the configuration of a mesh proxy's Envoy",
  usage: "PROXY [options]",
  help: "Prints the configuration that a proxy's Envoy uses. PROXY is the ID of the proxy or of its service instance.\nWith -diff, it shows only how that differs from the configuration that was sent, and exits with 1 if there are differences.\nEach line then begins with - (missing), ~ (other version), ! (refused) or + (superfluous).",
  usesApi: false,
  takesLateOptions: true,
  flags: [{ name: "diff", type: "bool", help: "Shows the differences only." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const [name] = args;
  if (name === undefined || args.length > 1) return failUsage(context, "This command takes one argument: PROXY");
  const report = await configOf(name, context.env);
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
