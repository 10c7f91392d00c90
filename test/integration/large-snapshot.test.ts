import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { assert, orThrow } from "#core/base";
import { SnapshotFolder } from "#server/snapshot";
import { realClock } from "#test/clients";

const MIB = 2 ** 20;

// Node.js refuses to read a file of more than 2 GiB in one piece.
test("a snapshot of more than 2 GiB can be read back", async () => {
  const path = mkdtempSync(join(tmpdir(), "drover-large-snapshot-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const folder = new SnapshotFolder(path, realClock);
  const piece = new Uint8Array(MIB).fill(7);
  const pieces = Array.from({ length: 2050 }, () => piece);
  orThrow(await folder.write({ index: 1, term: 1 }, pieces, new AbortController().signal));

  const [written] = folder.list();
  assert(written, "the snapshot is listed");
  let readBytes = 0;
  for (const { length } of orThrow(folder.read(written)).pieces) readBytes += length;
  expect(readBytes).toBe(2050 * MIB);
});
