import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { persistForBackup } from "#core/fsm";
import { Store } from "#core/store";
import { ScratchFile, writeArchive } from "#server/backup";
import { checkBackupTarget, readBackup, writeBackup } from "./backup-file.ts";

const PASSPHRASE = "correct horse battery staple";
/** The size of an encrypted chunk in the format of age. */
const CHUNK_BYTES = 64 * 1024 + 16;
const extras = {
  keys: { WrappingKeys: { id: "wrapping-secret" }, GossipKeys: ["primary", "second"] },
  tlsFiles: new Map([["ca-key.pem", randomBytes(100_000).toString("hex")]]),
};

let file: Buffer;

const read = (bytes: Buffer, passphrase = PASSPHRASE) => readBackup(Readable.from([bytes]), passphrase);

function flipped(position: number): Buffer {
  const copy = Buffer.from(file);
  copy.writeUInt8(copy.readUInt8(position) ^ 1, position);
  return copy;
}

beforeAll(async () => {
  await using state = await ScratchFile.create(tmpdir());
  await using archive = await ScratchFile.create(tmpdir());
  using pieces = persistForBackup(new Store());
  await state.append(pieces);
  const meta = { Version: 1, ID: "", Index: 0, Term: 0, Size: state.bytes, Region: "eu", Created: "" };
  await writeArchive(meta, state, archive);
  file = await buffer(await writeBackup(archive, extras, PASSPHRASE, 4));
});

test("a backup returns what was put into it, and shows none of it", async () => {
  expect(orThrow(await read(file))).toMatchObject({ ...extras, snapshot: { meta: { Region: "eu" } } });
  expect(file.includes("wrapping-secret")).toBe(false);
});

test("a backup may replace an earlier backup, but no other file", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-backup-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "earlier"), file);
  writeFileSync(join(folder, "ca-key.pem"), "the key of the authority");
  const checks = await Promise.all(
    ["new", "earlier", "ca-key.pem", "."].map((name) => checkBackupTarget(join(folder, name))),
  );
  expect(checks.map(({ ok }) => ok)).toEqual([true, true, false, false]);
});

test("a wrong passphrase is named as such", async () => {
  expect(await read(file, "another")).toMatchObject({
    failure: { message: expect.stringMatching("passphrase is wrong") },
  });
});

test.each<[string, () => Buffer, string]>([
  ["is empty", () => Buffer.alloc(0), "not a backup"],
  ["is another kind of file", () => randomBytes(1000), "not a backup"],
  ["has an altered header", () => flipped(file.indexOf("\n--- ") + 10), "beginning is damaged"],
  ["has an altered byte", () => flipped(100_000), "truncated or has been altered"],
  ["has an altered last byte", () => flipped(file.length - 1), "truncated or has been altered"],
  ["ends between two chunks", () => file.subarray(0, file.indexOf("\n--- ") + 65 + 2 * CHUNK_BYTES), "truncated"],
  ["has more bytes", () => Buffer.concat([file, Buffer.alloc(1)]), "truncated or has been altered"],
])("a file that %s is refused", async (_, bytes, message) => {
  expect(await read(bytes())).toMatchObject({ failure: { code: "corrupt", message: expect.stringMatching(message) } });
});
