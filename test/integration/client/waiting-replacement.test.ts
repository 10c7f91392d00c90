/** These tests disturb a replacement while it waits for its predecessor on the same node. */
import fs, { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { Allocation } from "#core/model";
import type { ClientConfig, ClientNode } from "#client/node";
import {
  allocationOf,
  clientConfig,
  eventually,
  jobOf,
  RememberingServers,
  shellTask,
  startClient,
} from "#test/clients";

const ephemeralDisk = { sticky: true, migrate: false, sizeMb: 300 };
const reader = jobOf("reader", "batch", [shellTask("main", "cat local/own; true")], { ephemeralDisk });
const newId = (number: number): string => `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;

let config: ClientConfig;
let servers: RememberingServers;
let client: ClientNode;
let first: Allocation;
let second: Allocation;

beforeEach(async () => {
  config = clientConfig();
  servers = new RememberingServers();
  client = await startClient({ config, link: servers });
  const script = "trap '' INT; echo kept >local/own; while [ ! -e go ]; do sleep 0.05; done";
  const writer = shellTask("main", script, { killTimeoutNs: 30e9 });
  first = allocationOf(newId(1), jobOf("writer", "service", [writer], { ephemeralDisk }));
  servers.place(first);
  await eventually("the data is written", () => existsSync(inFirst("local/own")));
  second = allocationOf(newId(2), reader, { previousAllocation: first.id });
  servers.place({ ...first, desiredStatus: "stop" }, second);
  await eventually("the replacement waits", () => client.allocations.waitingCount === 1);
});

afterEach(async () => {
  await client.leave({ stopTasks: true, killTimeoutCapMs: 1000, deadlineMs: 2000, removeFiles: true });
  rmSync(dirname(config.stateDirectory), { recursive: true });
});

const inFirst = (path: string): string => join(config.allocDirectory, first.id, "main", path);

/** Lets the first allocation end, and returns what a replacement has found on its disk. */
async function dataSeenBy({ id }: Allocation): Promise<string> {
  writeFileSync(inFirst("go"), "");
  await eventually("the replacement is complete", () => servers.updates.get(id)?.clientStatus === "complete");
  return readFileSync(join(config.allocDirectory, id, "alloc/logs/main.stdout.0"), "utf8");
}

test("a replacement that was updated in place still waits after a restart of the agent", async () => {
  servers.place({ ...second, job: { ...reader, version: 1 } });
  await eventually("the update has arrived", () => client.allocations.get(second.id)?.allocation.job?.version === 1);
  await client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  client = await startClient({ config, link: servers });
  expect(await dataSeenBy(second)).toBe("kept\n");
});

test("a restart of all tasks does not begin a replacement early", async () => {
  expect(client.commands.restart(second.id, "", true).ok).toBe(true);
  expect(await dataSeenBy(second)).toBe("kept\n");
});

test("the data of a sticky disk passes over a replacement that never began", async () => {
  const third = allocationOf(newId(3), reader, { previousAllocation: second.id });
  servers.place({ ...second, desiredStatus: "stop" }, third);
  await eventually("the third has arrived", () => client.allocations.get(third.id));
  expect(await dataSeenBy(third)).toBe("kept\n");
});

test("a replacement that is stopped while it waits starts no task during its shutdown delay", async () => {
  const job = jobOf("delayed", "service", [shellTask("main", "exec sleep 900")], { shutdownDelayNs: 200e6 });
  const third = allocationOf(newId(3), job, { previousAllocation: second.id });
  servers.place({ ...second, desiredStatus: "stop" }, third);
  servers.stop(third);
  await eventually("the third has ended", () => servers.updates.get(third.id)?.clientStatus === "complete");
  expect(servers.updates.get(third.id)?.taskStates?.["main"]?.events?.map(({ type }) => type)).toEqual(["Received"]);
});

test("garbage collection spares a sticky disk until the servers release it", async () => {
  await dataSeenBy(second);
  const plain = allocationOf(newId(3), jobOf("plain", "batch", [shellTask("main", "true")]));
  servers.place(plain);
  await eventually("a later allocation may be removed", () => client.allocations.endedIds.includes(plain.id));
  expect(client.allocations.endedIds).toEqual([plain.id]);
});

test.each([false, true])(
  "the data passes over a replacement that the node never got (restart: %s)",
  async (restarts) => {
    const stopped = { desiredStatus: "stop", clientStatus: "lost" } as const;
    const third = allocationOf(newId(3), reader, { previousAllocation: second.id, ...stopped });
    const fourth = allocationOf(newId(4), reader, { previousAllocation: third.id, jobId: first.jobId });
    servers.place({ ...second, ...stopped }, third);
    servers.place(fourth);
    await eventually("the fourth has arrived", () => client.allocations.get(fourth.id));
    if (restarts) {
      await client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
      client = await startClient({ config, link: servers });
    }
    expect(await dataSeenBy(fourth)).toBe("kept\n");
  },
);

test.each(["EMFILE", "EROFS"])("the data of a sticky disk is moved after a passing %s", async (code) => {
  const { renameSync } = fs;
  const restore = (): void => {
    spy.mockRestore();
    syncBuiltinESMExports();
  };
  const spy = vi.spyOn(fs, "renameSync").mockImplementation((from, to) => {
    if (from !== inFirst("local")) return renameSync(from, to);
    restore();
    throw Object.assign(new Error(code), { code });
  });
  syncBuiltinESMExports();
  onTestFinished(restore);
  expect(await dataSeenBy(second)).toBe("kept\n");
});
