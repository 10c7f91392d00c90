import { randomUUID } from "node:crypto";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { createFiles } from "./files.ts";

export const command: Command = {
  path: ["tls", "ca", "create"],
  summary: "Create a certificate authority",
  usage: "[options]",
  help: "Writes a new certificate authority and its key to the current folder.",
  usesApi: false,
  flags: [
    { name: "days", type: "int", value: "count", help: "The number of days for which it is valid. Default 1825." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const name = `${context.program}-agent-ca`;
  const days = context.flags.int("days") ?? 1825;
  const created = createFiles(context, name, {
    commonName: `Drover Agent CA ${randomUUID()}`,
    days,
    isAuthority: true,
  });
  if (!created.ok) return fail(context, "", created.failure);
  context.io.out(`==> CA certificate saved to: ${name}.pem\n==> CA certificate key saved to: ${name}-key.pem\n`);
  return 0;
}
