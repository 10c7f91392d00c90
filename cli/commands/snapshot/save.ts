import { createHash, randomUUID } from "node:crypto";
import { appendFileSync } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { failureOfResponse } from "#core/api";
import { err, failureOf, ok, type Result } from "#core/base";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";

export const command: Command = {
  path: ["operator", "snapshot", "save"],
  summary: "Saves a snapshot of the state of the servers",
  usage: "[options] [<file>]",
  help: "Writes the state of the region to a file, which appears only after its checksum has been verified. The file\ncontains the secrets of nodes and all jobs, so keep it private. It does not contain the keystore of the servers.",
  usesApi: true,
  flags: [{ name: "stale", type: "bool", help: "Lets any server answer. Use this while the region has no leader." }],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 1) return failUsage(context, "This command takes either no arguments or one: <filename>");
  const path = context.args[0] ?? defaultName(context);
  const temporary = `${path}.${randomUUID()}.tmp`;
  try {
    const downloaded = await download(context, temporary);
    if (!downloaded.ok) return fail(context, "Failed to get snapshot file: ", downloaded.failure);
    await rename(temporary, path);
    await using folder = await open(dirname(path));
    await folder.sync();
  } catch (error) {
    return fail(context, "Failed to write snapshot file: ", failureOf(error));
  } finally {
    await rm(temporary, { force: true });
  }
  context.io.out(`State file written to ${path}\n`);
  hint(context, "to restore it on new servers, you also need server/keystore of a data directory, or your key service");
  return 0;
}

function defaultName({ program, nowMs }: Context): string {
  const day = new Date(nowMs()).toISOString().slice(0, 10).replaceAll("-", "");
  return `${program}-state-${day}-${Math.floor(nowMs() / 1000)}.snap`;
}

async function download({ api, flags, stream, signal }: Context, path: string): Promise<Result<void>> {
  await using file = await open(path, "wx", 0o600);
  const [hash, writing] = [createHash("sha256"), new AbortController()];
  const source = api.pathOf("operator.snapshot", { query: { stale: flags.bool("stale") || undefined } });
  const answer = await stream(source, AbortSignal.any([signal, writing.signal]), (bytes) => {
    hash.update(bytes);
    try {
      // The write is synchronous, so data cannot pile up in memory if the server sends faster than the disk writes.
      appendFileSync(file.fd, bytes);
    } catch (error) {
      writing.abort(error);
    }
  });
  writing.signal.throwIfAborted();
  if (signal.aborted) return err("cancelled", "the download was interrupted");
  if (!answer.ok) return answer;
  if (answer.value.status !== 200) return { ok: false, failure: failureOfResponse(answer.value) };
  if (answer.value.header("digest") !== `sha-256=${hash.digest("base64")}`)
    return err("corrupt", "the download does not match its checksum", { hint: "save the snapshot again" });
  return ok(await file.sync());
}
