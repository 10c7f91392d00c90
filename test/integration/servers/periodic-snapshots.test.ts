import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import {
  AgentProcess,
  component,
  hashOfServer,
  hashOfSnapshot,
  minioKeys,
  restoreSnapshot,
  startMinio,
  until,
} from "#test/support";

const minio = component("minio");
const folder = mkdtempSync(join(tmpdir(), "drover-periodic-"));
const started: { stop(): Promise<unknown> }[] = [];
const FOREIGN_SNAPSHOT = "drover-00000000-2020-01-01T000000Z.snap";

afterAll(async () => {
  await Promise.all(started.map((program) => program.stop()));
  rmSync(folder, { recursive: true, force: true });
});

async function startServer(name: string, destination: string): Promise<AgentProcess> {
  writeFileSync(join(folder, `${name}.hcl`), `snapshots {\n interval = "1s"\n retain = 2\n ${destination}\n}`);
  const args = ["-server", "-config", `${name}.hcl`, "-data-dir", join(folder, name)];
  const agent = await AgentProcess.start(args, folder, undefined, "health");
  started.push(agent);
  return agent;
}

/** Waits until the first snapshot has been removed, and stops the server. Returns the hash of its state. */
async function runUntilRotated(agent: AgentProcess, list: () => Promise<string[]>): Promise<number> {
  const first = await until("a snapshot", async () => (await list())[1]);
  const names = await until("the removal of the first snapshot", async () => {
    const listed = await list();
    return listed.length === 3 && !listed.includes(first) && listed;
  });
  expect(names[0]).toBe(FOREIGN_SNAPSHOT);
  const hash = await hashOfServer(agent.address);
  expect(await agent.stop()).toBe(0);
  return hash;
}

test.concurrent("the leader keeps its newest snapshots in a folder, and tries again after a failure", async () => {
  const path = join(folder, "backups");
  writeFileSync(path, "a file is in the way");
  const agent = await startServer("to-folder", `path = "${path}"`);
  await until("the error", () => agent.output.includes(`periodic snapshots to ${path} fail`));
  rmSync(path);
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, FOREIGN_SNAPSHOT), "");
  const list = async (): Promise<string[]> =>
    readdirSync(path)
      .filter((name) => name.endsWith(".snap"))
      .toSorted();
  const hash = await runUntilRotated(agent, list);
  expect(await hashOfSnapshot(readFileSync(join(path, (await list()).at(-1) ?? "")))).toBe(hash);

  const originals = await list();
  const drill = await startServer("drill", `path = "${path}"`);
  await restoreSnapshot(drill.address, readFileSync(join(path, originals.at(-1) ?? "")), "?force=true");
  await until("two snapshots after the restore", () => /was restored.*was saved.*was saved/s.test(drill.output));
  expect(await list()).toEqual(expect.arrayContaining(originals));
});

test.skipIf(minio === undefined).concurrent("the leader keeps its newest snapshots in a bucket", async () => {
  const store = await startMinio(minio ?? "", folder);
  started.push(store);
  await store.send(`/our backups/${FOREIGN_SNAPSHOT}`, { method: "PUT", body: "" });
  const block = `s3 {
    endpoint          = "${store.address}"
    bucket            = "bucket"
    prefix            = "our backups"
    access_key_id     = "${minioKeys.accessKeyId}"
    secret_access_key = "${minioKeys.secretAccessKey}"
  }`;
  const list = async (): Promise<string[]> =>
    (await (await store.send("?list-type=2")).text()).match(/drover-[\w-]+\.snap/g) ?? [];
  const hash = await runUntilRotated(await startServer("to-bucket", block), list);
  const newest = await store.send(`/our backups/${(await list()).at(-1)}`);
  expect(await hashOfSnapshot(Buffer.from(await newest.arrayBuffer()))).toBe(hash);
});
