import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { ClusterFile } from "./cluster-file.ts";

test("a flipped bit in the cluster id is noticed", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-cluster-file-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "cluster.json");
  const open = (): ClusterFile => orThrow(ClusterFile.open(path, () => undefined));
  open().update({ clusterId: "id-0", pledge: undefined });
  expect(open().record).toEqual({ clusterId: "id-0" });
  writeFileSync(path, readFileSync(path, "utf8").replace("id-0", "id-1"));
  expect(open).toThrow("cluster.json: the file does not match its checksum");
});
