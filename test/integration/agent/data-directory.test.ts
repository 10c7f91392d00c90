/**
 * These tests check that a restarted server still has every job that it acknowledged. If the log is damaged, the server
 * must report which entries are missing.
 */
import { closeSync, cpSync, mkdtempSync, openSync, rmSync, truncateSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { firstJobs, jobName, jobNames, jobsOf, killStrays, LoneServer, registerIdleJobs } from "#test/support";

const JOBS = 24;
const folder = mkdtempSync(join(tmpdir(), "drover-data-"));
let server: LoneServer;

beforeAll(async () => {
  server = await LoneServer.in(folder);
  const agent = await server.start("data");
  await registerIdleJobs(agent, 1, JOBS / 2);
  const second = await server.startInVain("data");
  expect(second).toEqual({ code: 1, out: expect.stringMatching(/data directory .*data is in use by process \d+/) });
  await registerIdleJobs(agent, JOBS / 2 + 1, JOBS);
  await agent.kill();
});
afterAll(() => {
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true });
});

test("after a second agent was refused the directory, a restarted server lists all jobs at once", async () => {
  const starting = server.start(copyOfData("restarted"));
  expect(await firstJobs(server.address, starting)).toEqual(jobNames(JOBS));
  const agent = await starting;
  expect(await jobsOf(agent)).toEqual(jobNames(JOBS));
  await agent.kill();
});

function copyOfData(data: string): string {
  cpSync(join(folder, "data"), join(folder, data), { recursive: true });
  return data;
}

/** Accepts the loss, checks that the server takes a new job, and returns the jobs that had survived. */
async function continueWithout(data: string): Promise<string[]> {
  await server.acceptLoss(data, await server.startInVain(data));
  const agent = await server.start(data);
  const left = await jobsOf(agent);
  await registerIdleJobs(agent, JOBS + 1, JOBS + 1);
  await agent.kill();
  return left;
}

describe("the only server of a region does not start with a log that lost entries until a user accepts the loss", () => {
  test("if the end of the log file is missing", async () => {
    const data = copyOfData("truncated");
    truncateSync(server.segmentOf(data), server.placeOf(data, jobName(18)));
    expect(await continueWithout(data)).toEqual(jobNames(17));
    expect(await server.verify(data)).toMatchObject({ code: 0 });
    const again = await server.start(data);
    expect(await jobsOf(again)).toEqual([...jobNames(17), jobName(JOBS + 1)]);
    await again.kill();
  });

  test("if a byte of the log has changed", async () => {
    const data = copyOfData("flipped");
    const file = openSync(server.segmentOf(data), "r+");
    writeSync(file, "X", server.placeOf(data, jobName(9)));
    closeSync(file);
    expect(await continueWithout(data)).toEqual(jobNames(8));
  });

  test("if a byte in the header of the log file has changed", async () => {
    const data = copyOfData("header");
    const file = openSync(server.segmentOf(data), "r+");
    writeSync(file, "X", 0);
    closeSync(file);
    expect(await continueWithout(data)).toEqual([]);
  });

  test("if not even its first entry is left, and accepts that loss for only one start", async () => {
    const data = copyOfData("emptied");
    truncateSync(server.segmentOf(data), 651);
    expect(await continueWithout(data)).toEqual([]);
    rmSync(join(folder, data, "server/raft"), { recursive: true });
    expect((await server.startInVain(data)).out).toContain("contains no Raft log");
  });
});

test("the only server of a region does not start empty after its log is gone, however often it is started", async () => {
  const data = copyOfData("gone");
  rmSync(join(folder, data, "server/raft"), { recursive: true });
  const refusal = { code: 1, out: expect.stringMatching(/raft contains no Raft log.*restore a backup/s) };
  expect([await server.startInVain(data), await server.startInVain(data)]).toEqual([refusal, refusal]);
});
