import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { err, ok, orThrow } from "#core/base";
import { knownEntryTypes } from "#core/fsm";
import type { ServerReport } from "#core/membership";
import { ManualTime } from "#test/clients";
import { ClusterFile } from "./cluster-file.ts";
import type { MembershipPorts } from "./ports.ts";
import { Reports } from "./reports.ts";

const oldTypes = knownEntryTypes.slice(0, -1);
const members = ["a", "b", "c"].map((id) => ({ id, address: id, suffrage: "voter" }));

/**
 * Simulates three servers that only exchange reports, because real servers would all know the same entry types. A
 * server's address is its id.
 */
function prepare() {
  const folder = mkdtempSync(join(tmpdir(), "drover-reports-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const running = new Map<string, () => ServerReport>();
  const call = async (address: string) => {
    const report = running.get(address)?.();
    return report ? ok(report) : err("unavailable", "it is down");
  };
  const start = (id: string, changes: Partial<ServerReport> = {}): Reports => {
    const file = orThrow(ClusterFile.open(join(folder, id), () => undefined));
    file.update({ clusterId: "cluster" });
    const reports = new Reports({
      options: { id },
      consensus: { configuration: { members }, status: () => ({}) },
      peers: { address: id, addressOf: () => undefined, answer: () => undefined, call },
      pool: { members: [] },
      isDiskFull: () => false,
      logger: { log: () => undefined },
      clock: new ManualTime(),
      file,
    } as unknown as MembershipPorts);
    running.set(id, () => ({ ...reports.own, ...changes }));
    return reports;
  };
  return { start, running };
}

async function round(reports: Reports): Promise<number[]> {
  await reports.refresh();
  reports.rememberEntryTypes();
  return reports.commonEntryTypes();
}

test("a new server learns from the others that an absent one is older, until that one is upgraded", async () => {
  const { start, running } = prepare();
  start("c", { entryTypes: oldTypes });
  expect(await round(start("b"))).toEqual(oldTypes);
  running.delete("c");
  expect(await round(start("a"))).toEqual(oldTypes);
  running.delete("b");
  const restarted = start("a");
  expect(restarted.commonEntryTypes()).toEqual(oldTypes);
  start("c");
  expect(await round(restarted)).toEqual(knownEntryTypes);
});

test("a founder's answer from before the cluster existed still restricts the entry types", async () => {
  const { start } = prepare();
  start("c", { clusterId: "", entryTypes: oldTypes });
  expect(await round(start("a"))).toEqual(oldTypes);
});

test("neither a server that has never answered nor a copy in another cluster restricts the entry types", async () => {
  const { start } = prepare();
  start("b", { clusterId: "other", entryTypes: oldTypes, entryTypesOfMembers: { c: oldTypes } });
  expect(await round(start("a"))).toEqual(knownEntryTypes);
});

test("asking for the common entry types stores nothing", async () => {
  const { start } = prepare();
  start("c", { entryTypes: oldTypes });
  const reports = start("a");
  await reports.refresh();
  expect(reports.commonEntryTypes()).toEqual(oldTypes);
  expect(start("a").commonEntryTypes()).toEqual(knownEntryTypes);
});
