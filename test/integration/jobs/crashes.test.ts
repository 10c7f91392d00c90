/** These tests check that the commands for jobs tell the truth while tasks are not in the state that was asked for. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, type AllocRow, drover, scriptJob, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-crashes-"));
const RETRY = 'Task "main": Terminated: Exit Code: 3; the task waits for its next attempt';
const HOUR_NS = 3600e9;
let agent: AgentProcess;

beforeAll(async () => {
  agent = await AgentProcess.start(["-dev"], folder);
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

const cli = (...args: string[]) => drover(args, folder, agent.address);

/** Writes a job without rollouts whose task gets one more attempt after a delay, and returns the name of the file. */
function writeJob(id: string, script: string, delayNs = HOUR_NS / 2, more: object = {}): string {
  const RestartPolicy = { Attempts: 1, Interval: HOUR_NS, Delay: delayNs, Mode: "fail" };
  const group = { RestartPolicy, Update: { MaxParallel: 0 }, ...more };
  writeFileSync(join(folder, `${id}.json`), JSON.stringify(scriptJob(id, script, { group })));
  return `${id}.json`;
}

/** Registers a job, and waits until this event is the newest one of its task. */
async function runUntil(type: string, id: string, file: string): Promise<void> {
  expect(await cli("job", "run", "-detach", "-json", file)).toMatchObject({ code: 0 });
  await until(`the event ${type}`, async () => {
    const [alloc] = await agent.call<AllocRow[]>(`/v1/job/${id}/allocations`);
    return alloc?.TaskStates?.["main"]?.Events.at(-1)?.Type === type ? alloc : undefined;
  });
}

test("running an unchanged job fails while its task waits for another attempt", async () => {
  const file = writeJob("unchanged", "exit 3");
  await runUntil("Restarting", "unchanged", file);
  const { code, out } = await cli("job", "run", "-json", file);
  expect([code, out]).toEqual([1, expect.stringContaining(RETRY)]);
  expect((await cli("job", "status", "unchanged")).out).toMatch(/Latest Failure\n[^]*Exit Code: 3/);
});

test("a restart fails if no task runs that it could restart", async () => {
  await runUntil("Restarting", "down", writeJob("down", "exit 3"));
  for (const flags of [["-yes"], ["-yes", "-all-tasks"]]) {
    const { code, out } = await cli("job", "restart", ...flags, "down");
    expect([code, out]).toEqual([1, expect.stringContaining("no task to restart was running")]);
    expect(out).toContain(RETRY);
  }
});

test("a restart says that the task crashes while it waits for it", async () => {
  const broken = join(folder, "broken");
  const file = writeJob("breaks", `test -e ${broken} && exit 3; echo > ${broken}; exec sleep 600`, 4e9);
  await runUntil("Started", "breaks", file);
  expect((await cli("job", "restart", "-yes", "breaks")).out).toContain(RETRY);
});

test("a rollout says that a task crashes before its attempts are used up, even if the first crash is late", async () => {
  const Update = { MaxParallel: 1, ProgressDeadline: 0, MinHealthyTime: 60e9 };
  const ran = join(folder, "ran");
  const script = `test -e ${ran} || { echo > ${ran}; sleep 8; }; exit 3`;
  const { code, out } = await cli("job", "run", "-json", writeJob("rolled", script, 9e9, { Update }));
  expect([code, out]).toEqual([1, expect.stringContaining(RETRY)]);
});

test.each([
  ["slow", []],
  ["purged", ["-purge"]],
])("a stop says that allocations of the %s job have not ended yet", async (id, flags) => {
  await runUntil("Started", id, writeJob(id, "exec sleep 600", 1e9, { ShutdownDelay: 5e9 }));
  const { code, out } = await cli("job", "stop", ...flags, id);
  expect([code, out]).toEqual([0, expect.stringContaining("hint: 1 allocation has not ended yet")]);
});

test("scaling a stopped job says that nothing will run", async () => {
  await cli("job", "run", "-detach", "-json", writeJob("stopped", "exec sleep 600"));
  await cli("job", "stop", "-detach", "stopped");
  expect((await cli("job", "scale", "-detach", "stopped", "2")).out).toContain("hint: the job is stopped");
});

test("inspecting the file of a scaled job says why there is none", async () => {
  await cli("job", "run", "-detach", "-json", writeJob("scaled", "exec sleep 600"));
  await cli("job", "scale", "-detach", "scaled", "0");
  expect(JSON.stringify(await cli("job", "inspect", "-hcl", "scaled"))).toContain("no file is kept for version 1");
});
