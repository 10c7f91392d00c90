import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { ARCHIVE_VERSION, STATE_BYTES_MAX, writeArchive } from "./archive.ts";
import { ScratchFile } from "./scratch-file.ts";

test("a state that is too large for a restore is not saved", async () => {
  await using state = await ScratchFile.create(tmpdir());
  await using archive = await ScratchFile.create(tmpdir());
  const meta = { Version: ARCHIVE_VERSION, ID: "", Index: 1, Term: 1, Region: "global", Created: "" };
  await expect(writeArchive({ ...meta, Size: STATE_BYTES_MAX + 1 }, state, archive)).rejects.toThrow("can be restored");
  await writeArchive({ ...meta, Size: STATE_BYTES_MAX }, state, archive);
  expect(archive.bytes).toBeGreaterThan(0);
});
