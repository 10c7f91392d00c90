import { appendFileSync } from "node:fs";
import { failure, failureOf } from "#core/base";
import { isBackup } from "#cli/backup";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";
import { downloadSnapshot, saveWhole, staleFlag } from "./download.ts";

export const command: Command = {
  path: ["operator", "snapshot", "save"],
  summary: "Saves a snapshot of the state of the servers",
  usage: "[options] [<file>]",
  help: "Writes the state of the region to a file, which appears only after its checksum has been verified. The file\ncontains the secrets of nodes and all jobs, so keep it private. It does not contain the keystore of the servers.",
  usesApi: true,
  flags: [staleFlag],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 1) return failUsage(context, "This command takes either no arguments or one: <filename>");
  const path = context.args[0] ?? defaultName(context);
  try {
    if (await isBackup(path)) {
      const message = `${path} is a backup, which contains keys that a snapshot lacks`;
      return fail(
        context,
        "Failed to write snapshot file: ",
        failure("conflict", message, { hint: "choose another name" }),
      );
    }
    const downloaded = await saveWhole(path, ({ fd }) =>
      downloadSnapshot(context, (bytes) => appendFileSync(fd, bytes)),
    );
    if (!downloaded.ok) return fail(context, "Failed to get snapshot file: ", downloaded.failure);
  } catch (error) {
    return fail(context, "Failed to write snapshot file: ", failureOf(error));
  }
  context.io.out(`State file written to ${path}\n`);
  hint(context, "to restore it on new servers, you also need server/keystore of a data directory, or your key service");
  return 0;
}

function defaultName({ program, nowMs }: Context): string {
  const day = new Date(nowMs()).toISOString().slice(0, 10).replaceAll("-", "");
  return `${program}-state-${day}-${Math.floor(nowMs() / 1000)}.snap`;
}
