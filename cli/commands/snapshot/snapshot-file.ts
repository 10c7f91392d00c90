import { open } from "node:fs/promises";
import type { Readable } from "node:stream";
import { failureOf } from "#core/base";
import { type Context, failUsage } from "#cli/shell";

/** Opens the file named by the command's only argument and passes it to `use`. Returns the exit code. */
export async function withSnapshotFile(context: Context, use: (file: Readable) => Promise<number>): Promise<number> {
  const [path, ...others] = context.args;
  if (path === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <filename>");
  let file: Readable;
  try {
    file = (await open(path)).createReadStream();
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    const reason = isMissing ? `open ${path}: no such file or directory` : failureOf(error).message;
    context.io.err(`Error opening snapshot file: ${JSON.stringify(reason)}\n`);
    return 1;
  }
  return use(file).finally(() => file.destroy());
}
