/** These tests run periodic, dispatched, scaled and restarted jobs with a real agent that keeps its state on disk. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type AgentPorts, AgentProcess, type AllocRow, drover, freePorts, scriptJob, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-launches-"));
const EVERY_SECONDS = 5;
let ports: AgentPorts;
let agent: AgentProcess;

const start = (): Promise<AgentProcess> =>
  AgentProcess.start(["-config", "agent.hcl", "-data-dir", join(folder, "data")], folder, ports);

beforeAll(async () => {
  const driver = 'plugin "raw_exec" {\n  config { enabled = true }\n}\n';
  writeFileSync(join(folder, "agent.hcl"), `server { enabled = true }\nclient { enabled = true }\n${driver}`);
  ports = await freePorts();
  agent = await start();
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

interface Child {
  /** The time at which the launch was due, in Unix seconds. It is taken from the id of the child job. */
  readonly due: number;
  readonly launched: number;
}

async function launchesOf(id: string): Promise<Child[]> {
  const jobs = await agent.call<{ ID: string; SubmitTime: number }[]>(`/v1/jobs?prefix=${id}/periodic-`);
  return jobs.map(({ ID, SubmitTime }) => ({ due: Number(ID.split("-").at(-1)), launched: SubmitTime / 1e9 }));
}

test("a periodic job that misses launches while its server is dead is launched once for all of them", async () => {
  const { Job } = scriptJob("clock", "true", { type: "batch" }) as { Job: object };
  const Periodic = { Enabled: true, SpecType: "cron", Specs: [`*/${EVERY_SECONDS} * * * * * *`] };
  await agent.call("/v1/jobs", { Job: { ...Job, Periodic } });
  const first = await until("the first launch", async () => (await launchesOf("clock"))[0]);
  expect(first.due % EVERY_SECONDS).toBe(0);
  await agent.kill();
  await sleep(3 * EVERY_SECONDS * 1000);
  agent = await start();
  const isLate = ({ due, launched }: Child): boolean => launched - due > 1.5 * EVERY_SECONDS;
  const after = await until("two launches after the restart", async () => {
    const all = await launchesOf("clock");
    const late = all.findIndex(isLate);
    return late >= 0 && all.length > late + 1 && all.slice(late);
  });
  const [missed, next] = after as [Child, Child];
  expect(after.filter(isLate)).toHaveLength(1);
  expect(next.due).toBe((Math.floor(missed.launched / EVERY_SECONDS) + 1) * EVERY_SECONDS);
  await agent.call("/v1/job/clock?purge=true", undefined, "DELETE");
});

test("a dispatched job reads its payload and its metadata", async () => {
  const script = 'cat "$NOMAD_TASK_DIR/letter.txt"; echo " $NOMAD_META_to <$NOMAD_META_subject>"';
  const DispatchPayload = { File: "letter.txt" };
  const { Job } = scriptJob("mail", script, { type: "batch", task: { DispatchPayload } }) as { Job: object };
  const ParameterizedJob = { MetaRequired: ["to"], MetaOptional: ["subject"] };
  await agent.call("/v1/jobs", { Job: { ...Job, ParameterizedJob } });
  writeFileSync(join(folder, "letter.bin"), Buffer.from([0x64, 0x65, 0x61, 0x72, 0xff]));
  const sent = await drover(["job", "dispatch", "-meta", "to=ada", "mail", "letter.bin"], folder, agent.address);
  expect([sent.code, sent.out]).toEqual([0, expect.stringContaining("Dispatched Job ID = mail/dispatch-")]);
  const [, id = ""] = /Dispatched Job ID = (\S+)/.exec(sent.out) ?? [];
  const [alloc] = await agent.call<AllocRow[]>(`/v1/job/${encodeURIComponent(id)}/allocations`);
  const log = await fetch(`${agent.address}/v1/client/fs/logs/${alloc?.ID}?task=main&type=stdout&plain=true`);
  expect(Buffer.from(await log.arrayBuffer()).toString("latin1")).toBe("dear\u00ff ada <>\n");
  const status = await drover(["job", "status", "mail"], folder, agent.address);
  expect(status.out).toContain(`Dispatched Jobs\nID${" ".repeat(id.length)}Status\n${id}  dead`);
});

test("job logs for a parameterized job suggests the command that lists the dispatched jobs", async () => {
  const { code, out } = await drover(["job", "logs", "mail"], folder, agent.address);
  expect([code, out]).toEqual([1, expect.stringContaining("`drover job status mail` lists these jobs")]);
});

test("a refused dispatch shows what the job accepts", async () => {
  const { code, out } = await drover(["job", "dispatch", "-meta", "too=ada", "mail"], folder, agent.address);
  expect([code, out]).toEqual([1, expect.stringContaining("-meta to=VALUE [-meta subject=VALUE] mail [FILE]")]);
});

test("garbage collection removes dispatched jobs that have ended, and keeps their parent", async () => {
  const children = () => agent.call<{ ID: string }[]>("/v1/jobs?prefix=mail/");
  expect(await children()).toHaveLength(1);
  await fetch(`${agent.address}/v1/system/gc`, { method: "PUT" });
  await until("the child is gone", async () => (await children()).length === 0);
  const { Children } = await agent.call<{ Children: object }>("/v1/job/mail/summary");
  expect(Children).toEqual({ Pending: 0, Running: 0, Dead: 0 });
});

test("a dispatch with -wait reports how the job ends after it was rescheduled", async () => {
  const script = `mkdir "${folder}/tried-$NOMAD_META_code" && exit 9; exit "$NOMAD_META_code"`;
  const ReschedulePolicy = { Attempts: 1, Interval: 3600e9, Delay: 5e9, DelayFunction: "constant", Unlimited: false };
  const group = { RestartPolicy: { Attempts: 0, Mode: "fail" }, ReschedulePolicy };
  const { Job } = scriptJob("retried", script, { type: "batch", group }) as { Job: object };
  await agent.call("/v1/jobs", { Job: { ...Job, ParameterizedJob: { MetaRequired: ["code"] } } });
  const dispatch = (code: number) =>
    drover(["job", "dispatch", "-wait", "-meta", `code=${code}`, "retried"], folder, agent.address);
  expect(await Promise.all([dispatch(0), dispatch(3)])).toMatchObject([
    { code: 0, out: expect.stringContaining("is complete") as string },
    { code: 1, out: expect.stringMatching(/has failed\n.*Exit Code: 3/) as string },
  ]);
});

test("a dispatch with -wait fails if the job is stopped at its max_run_duration", async () => {
  const { Job } = scriptJob("slow", "exec sleep 900", { type: "batch", group: { MaxRunDuration: 1e9 } }) as {
    Job: object;
  };
  await agent.call("/v1/jobs", { Job: { ...Job, ParameterizedJob: {} } });
  const { code, out } = await drover(["job", "dispatch", "-wait", "slow"], folder, agent.address);
  expect([code, out]).toEqual([1, expect.stringContaining("has exceeded its max_run_duration")]);
});

test("a dispatch with -wait fails if a sysbatch job is interrupted, or finds no node", async () => {
  const { Job } = scriptJob("sweep", "exec sleep 900", { type: "sysbatch" }) as { Job: object };
  await agent.call("/v1/jobs", { Job: { ...Job, ParameterizedJob: {} } });
  const dispatch = () => drover(["job", "dispatch", "-wait", "sweep"], folder, agent.address);
  const interrupted = dispatch();
  await until("the job runs", async () => {
    const allocs = await agent.call<(AllocRow & { JobID: string })[]>("/v1/allocations");
    return allocs.some(({ JobID, ClientStatus }) => JobID.startsWith("sweep/") && ClientStatus === "running");
  });
  await drover(["node", "drain", "-self", "-enable", "-force", "-yes"], folder, agent.address);
  const results = await Promise.all([interrupted, dispatch()]);
  await drover(["job", "stop", "sweep"], folder, agent.address);
  await drover(["node", "drain", "-self", "-disable", "-yes"], folder, agent.address);
  expect(results).toMatchObject([
    { code: 1, out: expect.stringContaining("was interrupted before it had finished") as string },
    { code: 1, out: expect.stringContaining("has not run on any node") as string },
  ]);
});

test("a dispatch with -wait fails if the job is scaled down before its work is done", async () => {
  const { Job } = scriptJob("shrunk", "exec sleep 900", { type: "batch" }) as { Job: object };
  await agent.call("/v1/jobs", { Job: { ...Job, ParameterizedJob: {} } });
  const waiting = drover(["job", "dispatch", "-wait", "shrunk"], folder, agent.address);
  const children = () => agent.call<{ ID: string; Status: string }[]>("/v1/jobs?prefix=shrunk/");
  await until("the child runs", async () => (await children())[0]?.Status === "running");
  await drover(["job", "scale", "-detach", (await children())[0]?.ID ?? "", "0"], folder, agent.address);
  expect(await waiting).toMatchObject({ code: 1, out: expect.stringContaining("was interrupted") as string });
});

test("stopping a parameterized job says that its children continue", async () => {
  const { Job } = scriptJob("parent", "exec sleep 900", { type: "batch" }) as { Job: object };
  await agent.call("/v1/jobs", { Job: { ...Job, ParameterizedJob: {} } });
  const { DispatchedJobID: child } = await agent.call<{ DispatchedJobID: string }>("/v1/job/parent/dispatch", {});
  const stop = async (id: string) => (await drover(["job", "stop", "-detach", id], folder, agent.address)).out;
  expect(await stop("parent")).toContain("1 job that it launched continues");
  await stop(child);
  expect(await stop("parent")).not.toContain("continue");
});

test("a group is scaled up and down within the limits of its policy", async () => {
  const more = { type: "batch", group: { Scaling: { Enabled: true, Min: 1, Max: 3 } } };
  await agent.call("/v1/jobs", scriptJob("crew", "exec sleep 900", more));
  const running = async (): Promise<number> => {
    const allocs = await agent.call<AllocRow[]>("/v1/job/crew/allocations");
    return allocs.filter(({ ClientStatus }) => ClientStatus === "running").length;
  };
  const scaleTo = (count: number) => drover(["job", "scale", "crew", String(count)], folder, agent.address);
  for (const count of [3, 1]) {
    const scaled = await scaleTo(count);
    expect([scaled.code, scaled.out]).toEqual([0, expect.stringContaining('finished with status "complete"')]);
    await until(`${count} allocations run`, async () => (await running()) === count);
  }
  const refused = await scaleTo(4);
  expect([refused.code, refused.out]).toEqual([
    1,
    expect.stringContaining("greater than scaling policy maximum: 4 > 3"),
  ]);
  const events = await drover(["job", "scaling-events", "crew"], folder, agent.address);
  expect(events.out.split("\n").map((line) => line.split(/ +/).slice(0, 3))).toEqual([
    ["Task", "Group", "Count"],
    ["work", "1", "3"],
    ["work", "3", "1"],
    [""],
  ]);
  await agent.call("/v1/job/crew?purge=true", undefined, "DELETE");
});

test("job start restarts a stopped job unchanged, and job eval creates no new version", async () => {
  const command = (...args: string[]) => drover(args, folder, agent.address);
  const text =
    'job "again" {\n type = "batch"\n group "g" {\n task "t" {\n driver = "raw_exec"\n config {\n command = "sleep"\n args = ["900"]\n }\n }\n }\n }\n';
  writeFileSync(join(folder, "again.hcl"), text);
  expect((await command("job", "run", "again.hcl")).code).toBe(0);
  expect((await command("job", "start", "again")).out).toContain('Job "again" has not been stopped');
  expect((await command("job", "stop", "again")).code).toBe(0);
  expect((await command("job", "start", "again")).code).toBe(0);
  expect((await command("job", "eval", "again")).out).toContain('finished with status "complete"');
  const job = await agent.call<{ Version: number; Status: string }>("/v1/job/again");
  expect(job).toMatchObject({ Version: 2, Status: "running", Stop: false });
  const submission = await agent.call<{ Source: string }>("/v1/job/again/submission?version=2");
  expect(submission.Source).toBe(text);
  await agent.call("/v1/job/again?purge=true", undefined, "DELETE");
});
