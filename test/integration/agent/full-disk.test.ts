/** These tests run a server whose data directory is on a disk of 12 MiB. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { inspectArchive } from "#server/backup";
import { AgentProcess, killStrays, registerLargeJob, SmallDisk, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-full-disk-"));
const data = join(folder, "disk", "data");
const isRoot = process.getuid?.() === 0;
const args = ["-dev", "-client=false", "-data-dir", data];

describe.skipIf(!isRoot && !process.env["CI"])("a server whose disk fills up", () => {
  let agent: AgentProcess;
  let disk: SmallDisk;
  const accepted: string[] = [];

  beforeAll(async () => {
    const mounted = SmallDisk.mount(join(folder, "disk"), 12);
    if (typeof mounted === "string") throw new Error(mounted);
    disk = mounted;
    mkdirSync(join(data, "server/snapshots"), { recursive: true });
    writeFileSync(join(data, "server/snapshots/0000000000000007-0000000000000001.snap.tmp"), "interrupted");
    agent = await AgentProcess.start(args, folder, undefined, "health");
  });
  afterAll(async () => {
    await agent.kill();
    killStrays(folder);
    disk.unmount();
    rmSync(folder, { recursive: true, force: true });
  });

  async function register(id: string): Promise<Response> {
    const answer = await registerLargeJob(agent, id);
    if (answer.ok) accepted.push(id);
    return answer;
  }

  async function expectSnapshot(): Promise<void> {
    const answer = await fetch(`${agent.address}/v1/operator/snapshot`);
    expect(answer.status).toBe(200);
    const { store } = orThrow(await inspectArchive([new Uint8Array(await answer.arrayBuffer())]));
    expect(accepted.filter((id) => !store.job("default", id))).toEqual([]);
  }

  test("has removed the remains of an interrupted snapshot", () => {
    expect(existsSync(join(data, "server/snapshots/0000000000000007-0000000000000001.snap.tmp"))).toBe(false);
  });

  test("refuses writes with the reason, says so once in its log, and keeps what it accepted", async () => {
    disk.fill();
    const refused = await until("a write is refused", async () => {
      const answer = await register(`job-${accepted.length}`);
      return !answer.ok && answer;
    });
    expect([refused.status, await refused.text()]).toEqual([
      503,
      `the disk of ${data} is full: writes are refused until there is room`,
    ]);
    expect(refused.headers.get("x-drover-hint")).toContain("free some space");
    for (let times = 0; times < 20; times++) expect((await register("more")).status).toBe(503);
    expect(agent.output.match(/is full/g)).toHaveLength(1);
    expect(await agent.call<unknown[]>("/v1/jobs")).toHaveLength(accepted.length);
  });

  test("still allows users to stop jobs", async () => {
    await agent.call(`/v1/job/${accepted[0]}`, undefined, "DELETE");
    expect(await agent.call(`/v1/job/${accepted[0]}`)).toMatchObject({ Stop: true });
  });

  test("still saves a snapshot", expectSnapshot);

  test("accepts writes again when there is room", async () => {
    disk.free();
    await until("a write is accepted", async () => (await register("after")).ok);
  });

  test("saves a snapshot if the disk has filled up since the last write", async () => {
    onTestFinished(() => disk.free());
    disk.fill();
    await expectSnapshot();
  });

  test("restarts on a full disk with every accepted job, and accepts writes once space is freed", async () => {
    await agent.kill();
    disk.fill();
    for (const name of readdirSync(join(data, "server/raft")))
      if (name.startsWith("spare")) rmSync(join(data, "server/raft", name));
    disk.fill();
    agent = await AgentProcess.start(args, folder, undefined, "health");
    const found = await agent.call<{ ID: string }[]>("/v1/jobs");
    expect(found.map((job) => job.ID).toSorted()).toEqual(accepted.toSorted());
    expect((await register("early")).status).toBe(503);
    disk.free();
    await until("a write is accepted", async () => (await register("last")).ok);
  });

  test("restarts again and again without a free inode", async () => {
    onTestFinished(disk.useUpInodes());
    for (let times = 0; times < 2; times++) {
      await agent.kill();
      agent = await AgentProcess.start(args, folder, undefined, "health");
    }
    expect(await agent.call<unknown[]>("/v1/jobs")).toHaveLength(accepted.length);
  });
});
