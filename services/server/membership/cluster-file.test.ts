import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { ClusterFile } from "./cluster-file.ts";

function prepare() {
  const folder = mkdtempSync(join(tmpdir(), "drover-cluster-file-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "cluster.json");
  const stops: string[] = [];
  const open = (): ClusterFile => orThrow(ClusterFile.open(path, ({ message }) => stops.push(message)));
  return { path, stops, open };
}

test("a flipped bit in the cluster id is noticed", () => {
  const { path, open } = prepare();
  open().update({ clusterId: "id-0", pledge: undefined });
  expect(open().record).toEqual({ clusterId: "id-0" });
  writeFileSync(path, readFileSync(path, "utf8").replace("id-0", "id-1"));
  expect(open).toThrow("cluster.json: the file does not match its checksum");
});

test("every flipped bit is detected, even one in the name of the checksum", () => {
  const { path, open } = prepare();
  open().update({ clusterId: "id-0", entryTypes: { a: [1] } });
  const intact = readFileSync(path);
  for (let bit = 0; bit < intact.length * 8; bit++) {
    writeFileSync(
      path,
      intact.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit % 8)) : byte)),
    );
    expect(open, `bit ${bit}`).toThrow("cluster.json");
  }
});

test("an old file without a checksum can be read", () => {
  const { path, open } = prepare();
  const record = { clusterId: "id", founders: { members: [] }, gossipAddresses: ["a:4648"], entryTypes: { a: [1] } };
  writeFileSync(path, JSON.stringify(record));
  expect(open().record).toEqual(record);
});

test("gossip addresses and entry types stay in memory while the disk is full", () => {
  const { path, stops, open } = prepare();
  const file = open();
  const facts = { gossipAddresses: ["a:4648"], entryTypes: { a: [1] } };
  file.update({ clusterId: "id" });
  symlinkSync("/dev/full", `${path}.tmp`);
  file.remember(facts);
  file.update({ clusterId: "id" });
  expect([file.record, open().record, stops]).toEqual([{ clusterId: "id", ...facts }, { clusterId: "id" }, []]);
  rmSync(`${path}.tmp`);
  file.remember(facts);
  expect(open().record).toEqual({ clusterId: "id", ...facts });
});

test("an update that cannot be written stops the server", () => {
  const { path, stops, open } = prepare();
  symlinkSync("/dev/full", `${path}.tmp`);
  expect(() => open().update({ clusterId: "id" })).toThrow("ENOSPC");
  expect(stops).toHaveLength(1);
});
