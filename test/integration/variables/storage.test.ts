import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { AgentProcess, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-variable-storage-"));
const data = join(folder, "data");
const Items = { "name-of-the-item": "value-of-the-item" };
let agent: AgentProcess;

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function start(snapshotThreshold: number): Promise<void> {
  writeFileSync(
    join(folder, "agent.hcl"),
    `server {\nenabled = true\nraft_snapshot_threshold = ${snapshotThreshold}\n}`,
  );
  agent = await AgentProcess.start(["-config", "agent.hcl", "-data-dir", data], folder, undefined, "health");
}

function filesWith(texts: readonly string[], root: string): string[] {
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => {
      const bytes = readFileSync(path);
      return texts.some((text) => bytes.includes(text));
    });
}

const keys = () => agent.call<{ KeyID: string; State: string }[]>("/v1/operator/keyring/keys");

test("variables and locks survive a snapshot, a rotation and kills, and no item is on disk in clear text", async () => {
  await start(16);
  const locked = await agent.call<object>("/v1/var/in-the-snapshot?lock-acquire", { Items, Lock: { TTL: "1h" } });
  await until("a snapshot is written", async () => {
    await Promise.all(Array.from({ length: 16 }, () => agent.call("/v1/var/filler", { Items })));
    return readdirSync(join(data, "server/snapshots")).some((name) => !name.endsWith(".tmp"));
  });
  await agent.kill();

  await start(100_000);
  const written = await agent.call("/v1/var/in-the-log", { Items });
  const old = (await keys())[0]?.KeyID;
  await agent.call("/v1/operator/keyring/rotate?full=true", {});
  await until(
    "the old key is unused",
    async () => (await keys()).find(({ KeyID }) => KeyID === old)?.State === "inactive",
  );
  expect((await fetch(`${agent.address}/v1/operator/keyring/key/${old}`, { method: "DELETE" })).ok).toBe(true);
  await agent.kill();

  // The paths are not encrypted. Finding them shows that the search would also find the items.
  expect(filesWith(["in-the-snapshot"], join(data, "server/snapshots"))).not.toEqual([]);
  expect(filesWith(["in-the-log"], join(data, "server/raft"))).not.toEqual([]);
  expect(filesWith(Object.entries(Items).flat(), folder)).toEqual([]);

  await start(100_000);
  expect(await agent.call("/v1/var/in-the-snapshot")).toEqual({ ...locked, Items });
  expect(await agent.call("/v1/var/in-the-log")).toEqual(written);
  await expect(agent.call("/v1/var/in-the-snapshot?lock-acquire", {})).rejects.toThrow("409");
  await agent.call("/v1/var/in-the-snapshot?lock-renew", locked);
});
