import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { persist } from "#core/fsm";
import { configurationOf } from "#core/raft";
import { Store } from "#core/store";
import { SnapshotFolder } from "#server/snapshot";
import { MemoryLogger, realClock } from "#test/clients";
import { sampleNode } from "#test/models";
import { restoreNewest } from "./mod.ts";
import { snapshotPieces } from "./snapshot-format.ts";

const configuration = configurationOf([{ id: "a", address: "a:1", suffrage: "voter" }]);
let path = "";
beforeEach(() => (path = mkdtempSync(join(tmpdir(), "drover-restore-"))));
afterEach(() => rmSync(path, { recursive: true, force: true }));

async function write(folder: SnapshotFolder, index: number, store: Store): Promise<string> {
  const pieces = snapshotPieces({ index, term: 3, configuration }, persist(store));
  const written = await folder.write({ index, term: 3 }, pieces, new AbortController().signal);
  if (!written.ok) throw new Error(written.failure.message);
  return join(path, written.value.file);
}

function storeOf(nodes: number): Store {
  const store = new Store();
  store.begin(nodes);
  const attributes = { long: "x".repeat(20_000) };
  for (let number = 0; number < nodes; number++) store.putNode(sampleNode(number, { attributes }));
  store.finish();
  return store;
}

const encoded = (store: Store): Buffer => Buffer.concat([...persist(store)]);

it("the newest snapshot restores the state and the data that Raft needs, even if it is read in several pieces", async () => {
  const folder = new SnapshotFolder(path, realClock);
  await write(folder, 10, storeOf(10));
  const file = await write(folder, 200, storeOf(200));
  const { store, snapshot } = restoreNewest(folder, new MemoryLogger());
  expect(encoded(store).equals(encoded(storeOf(200)))).toBe(true);
  expect(snapshot).toMatchObject({ index: 200, term: 3, configuration, bytes: readFileSync(file).length });
});

it("a damaged snapshot is reported, and the older one is used", async () => {
  const folder = new SnapshotFolder(path, realClock);
  await write(folder, 10, storeOf(10));
  const file = await write(folder, 20, storeOf(20));
  const bytes = readFileSync(file);
  bytes[3] = (bytes[3] as number) ^ 1;
  writeFileSync(file, bytes);
  const logger = new MemoryLogger();
  const { store, snapshot } = restoreNewest(folder, logger);
  expect([store.nodes.size, snapshot?.index]).toEqual([10, 10]);
  expect(logger.lines.join()).toContain("a snapshot cannot be read");
});

it("without snapshots, the state is empty", () => {
  const { store, snapshot } = restoreNewest(new SnapshotFolder(path, realClock), new MemoryLogger());
  expect([store.lastIndex, snapshot]).toEqual([0, undefined]);
});
