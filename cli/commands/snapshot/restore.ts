import type { Readable } from "node:stream";
import { failureOfResponse } from "#core/api";
import { type Command, type Context, fail } from "#cli/shell";
import { withSnapshotFile } from "./snapshot-file.ts";

export const command: Command = {
  path: ["operator", "snapshot", "restore"],
  summary: "Restores a snapshot of the state of the servers",
  usage: "[options] <file>",
  help: "Replaces the whole state of the region, including its tokens. Everything that was written after the snapshot is\nlost, and nodes stop the tasks that it does not contain. The servers of the region stay the same.",
  usesApi: true,
  flags: [
    {
      name: "force",
      type: "bool",
      help: "Accepts a snapshot of another region, without tokens, or with missing keys.",
    },
  ],
  run: (context) => withSnapshotFile(context, (file) => restore(context, file)),
};

async function restore(context: Context, upload: Readable): Promise<number> {
  const path = context.api.pathOf("operator.restore", { query: { force: context.flags.bool("force") || undefined } });
  const answer = await context.send("PUT", path, undefined, { upload });
  if (!answer.ok || answer.value.status !== 200)
    return fail(
      context,
      "Failed to get restore snapshot: ",
      answer.ok ? failureOfResponse(answer.value) : answer.failure,
    );
  context.io.out("Snapshot Restored\n");
  return 0;
}
