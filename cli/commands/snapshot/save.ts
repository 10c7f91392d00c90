import { appendFileSync, createReadStream, statSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { failure, failureOf } from "#core/base";
import { isBackup } from "#cli/backup";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";
import { downloadSnapshot, saveWhole, staleFlag } from "./download.ts";

const GZIP_HEADER = Buffer.of(0x1f, 0x8b);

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
    const obstacle = await obstacleAt(path);
    if (obstacle)
      return fail(
        context,
        "Failed to write snapshot file: ",
        failure("conflict", obstacle, { hint: "choose another name" }),
      );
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

/** A snapshot may replace an earlier one or an empty file, but not a file that a mistyped command names. */
async function obstacleAt(path: string): Promise<string | undefined> {
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return undefined;
  if (await isBackup(path)) return `${path} is a backup, which contains keys that a snapshot lacks`;
  const header = await buffer(createReadStream(path, { end: GZIP_HEADER.length - 1 }));
  return header.length === 0 || header.equals(GZIP_HEADER) ? undefined : `${path} already exists and is not a snapshot`;
}

function defaultName({ program, nowMs }: Context): string {
  const day = new Date(nowMs()).toISOString().slice(0, 10).replaceAll("-", "");
  return `${program}-state-${day}-${Math.floor(nowMs() / 1000)}.snap`;
}
