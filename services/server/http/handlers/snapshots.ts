import { PassThrough, type Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { parseBool } from "#core/api";
import { failure, ok, type Timers } from "#core/base";
import { failed, json, type Reply } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

/** The time limit for downloading a snapshot. */
const DOWNLOAD_MAX_MS = 30 * 60_000;
/** The maximum pause in the upload of a snapshot. */
const UPLOAD_PAUSE_MAX_MS = 60_000;
const TEMPORARY_STATE = failure("invalid", "failed to open snapshot: open is not supported:", {
  hint: "a development agent removes its keys when it exits, so its snapshots would be unusable; start it with -data-dir",
});

const save: Handler = ({ cancellation: { signal } }, { backups, isTemporary, timers }) => {
  if (isTemporary) return failed(TEMPORARY_STATE);
  return new Promise<Reply>((answer) => {
    const saving = backups.save(async (archive) => {
      const chunks = new PassThrough();
      const headers = { Digest: `sha-256=${archive.sha256("base64")}` };
      answer({ kind: "stream", contentType: "application/x-gzip", headers, chunks });
      const timeout = timers.after(DOWNLOAD_MAX_MS, () => chunks.destroy());
      return ok(await pipeline(archive.read(), chunks, { signal }).finally(() => timeout.cancel()));
    });
    void saving.then((saved) => saved.ok || answer(failed(saved.failure)));
  });
};

const restore: Handler = async ({ upload, query }, { backups, timers }) => {
  const pieces = upload ? untilSilent(upload, timers) : [];
  const restored = await backups.restore(pieces, parseBool(query("force") ?? "") === true);
  if (restored.ok) return { kind: "empty", status: 200 };
  return failed({ ...restored.failure, message: `failed to restore from snapshot: ${restored.failure.message}` });
};

const exportKeys: Handler = async (_, { backups }) => json(JSON.stringify(await backups.keys()));

async function* untilSilent(upload: Readable, timers: Timers): AsyncGenerator<Uint8Array> {
  const arm = () => timers.after(UPLOAD_PAUSE_MAX_MS, () => upload.destroy(new Error("the upload has stalled")));
  let timeout = arm();
  try {
    for await (const piece of upload) {
      timeout.cancel();
      yield piece as Uint8Array;
      timeout = arm();
    }
  } finally {
    timeout.cancel();
  }
}

export const snapshotHandlers = {
  "operator.snapshot": save,
  "operator.restore": restore,
  "keyring.export": exportKeys,
} satisfies Partial<Handlers>;
