import { randomBytes } from "node:crypto";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { type Logger, ok } from "#core/base";
import type { Consensus } from "#server/consensus";
import { realClock } from "#test/clients";
import { ARCHIVE_VERSION, STATE_BYTES_MAX, writeArchive } from "./archive.ts";
import { Backups } from "./backups.ts";
import { type Pieces, ScratchFile } from "./scratch-file.ts";

test("a state that is too large for a restore is not saved", async () => {
  await using state = await ScratchFile.create(tmpdir());
  await using archive = await ScratchFile.create(tmpdir());
  const meta = { Version: ARCHIVE_VERSION, ID: "", Index: 1, Term: 1, Region: "global", Created: "" };
  await expect(writeArchive({ ...meta, Size: STATE_BYTES_MAX + 1 }, state, archive)).rejects.toThrow("can be restored");
  await writeArchive({ ...meta, Size: STATE_BYTES_MAX }, state, archive);
  expect(archive.bytes).toBeGreaterThan(0);
});

test("a broken upload is not blamed on the disk", async () => {
  const logger: Logger = { log: () => undefined, child: () => logger };
  const backups = new Backups({
    // This stub is enough, because the restore fails before it writes to the Raft log.
    consensus: { onLeadership: () => undefined, hasOlderServers: false } as unknown as Consensus,
    region: "global",
    folder: tmpdir(),
    unwrap: async () => ok(undefined),
    exportWrappingKey: async () => ok(""),
    gossipKeys: () => [],
    diskRefusal: () => undefined,
    nextTurn: async () => undefined,
    clock: realClock,
    logger,
  });
  function* upload(): Generator<Uint8Array> {
    yield new Uint8Array(10);
    throw new Error("aborted");
  }
  expect(await backups.restore(upload(), false)).toMatchObject({
    failure: { code: "bad_request", message: "the upload is incomplete: aborted" },
  });
});

test("a disk that fills up in the middle of an archive is reported as the cause", async () => {
  const [state, archive] = [ScratchFile.inMemory(), ScratchFile.inMemory()];
  await state.append(Array.from({ length: 32 }, () => randomBytes(65_536)));
  const full = new Error("no space left on device");
  archive.append = async (pieces: Pieces) => {
    for await (const piece of pieces) if (piece.length > 1000) throw full;
  };
  const meta = {
    Version: ARCHIVE_VERSION,
    ID: "",
    Index: 1,
    Term: 1,
    Region: "global",
    Created: "",
    Size: state.bytes,
  };
  await expect(writeArchive(meta, state, archive)).rejects.toBe(full);
});
