import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, drover, until } from "#test/support";

/** These tests let a high-priority job preempt another job to get its memory, on a real node. */
const folder = mkdtempSync(join(tmpdir(), "drover-preemption-"));
const diary = join(folder, "diary");
let agent: AgentProcess;

interface Instance {
  readonly ID: string;
  readonly ClientStatus: string;
  readonly DesiredStatus: string;
  readonly PreemptedByAllocation?: string;
}

beforeAll(async () => {
  writeFileSync(join(folder, "agent.hcl"), "client {\n  memory_total_mb = 4096\n}\n");
  agent = await AgentProcess.start(["-dev", "-config", "agent.hcl"], folder);
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

const cli = (...args: string[]) => drover(args, folder, agent.address);

/**
 * Writes a job that needs most of the node's memory. Its task records its start and its end in the diary, and takes
 * `endSeconds` to shut down.
 */
function writeJob(id: string, priority: number, endSeconds = 1): string {
  const script = `trap 'sleep ${endSeconds}; echo end ${id} >> ${diary}; exit 0' TERM; echo begin ${id} >> ${diary}; while :; do sleep 0.1; done`;
  const file = join(folder, `${id}.hcl`);
  writeFileSync(
    file,
    `job "${id}" {
  type     = "batch"
  priority = ${priority}
  group "work" {
    task "main" {
      driver       = "raw_exec"
      kill_signal  = "SIGTERM"
      kill_timeout = "20s"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(script)}]
      }
      resources {
        memory = 3000
      }
    }
  }
}
`,
  );
  return file;
}

const entries = (): string[] => (existsSync(diary) ? readFileSync(diary, "utf8").trimEnd().split("\n") : []);
const instancesOf = (id: string): Promise<Instance[]> => agent.call<Instance[]>(`/v1/job/${id}/allocations`);

test("an important job starts after the job that it evicts has ended, and the evicted job returns later", async () => {
  const [low, high] = [writeJob("low", 20), writeJob("high", 80)];
  expect(await cli("job", "run", low)).toMatchObject({ code: 0 });
  const [first] = await instancesOf("low");
  expect((await cli("job", "plan", high)).out).toContain("Failed to place all allocations");

  expect(await cli("operator", "scheduler", "set-config", "-preempt-batch-scheduler=true")).toMatchObject({ code: 0 });
  const { out } = await cli("job", "plan", high);
  expect(out).toContain(
    `Preemptions:\n\nAlloc ID                              Job ID  Task Group\n${first?.ID}  low     work`,
  );

  expect(await cli("job", "run", high)).toMatchObject({ code: 0 });
  expect(await until("the important job runs", () => Promise.resolve(entries().length === 3 && entries()))).toEqual([
    "begin low",
    "end low",
    "begin high",
  ]);
  const [winner] = await instancesOf("high");
  const { out: status } = await cli("alloc", "status", first?.ID ?? "");
  expect(status).toMatch(/Desired Status +=? ?evict/);
  expect(status).toContain(`Preempted By Alloc ID = ${winner?.ID.slice(0, 8)}`);

  expect(await cli("job", "stop", "high")).toMatchObject({ code: 0 });
  await until("the first job runs again", () => Promise.resolve(entries().length === 5));
  expect(entries().slice(3).toSorted()).toEqual(["begin low", "end high"]);
  const again = await instancesOf("low");
  expect(again.map(({ DesiredStatus }) => DesiredStatus).toSorted()).toEqual(["evict", "run"]);
});

test("a job that evicts a pending allocation also waits for the task that this allocation evicted", async () => {
  expect(await cli("job", "stop", "low")).toMatchObject({ code: 0 });
  await until("nothing runs", async () =>
    (await instancesOf("low")).every(({ ClientStatus }) => ClientStatus === "complete"),
  );
  const before = entries().length;
  expect(await cli("job", "run", writeJob("slow", 20, 8))).toMatchObject({ code: 0 });
  expect(await cli("job", "run", "-detach", writeJob("middle", 50))).toMatchObject({ code: 0 });
  await until("the second job waits", async () => (await instancesOf("middle")).length === 1);
  expect(await cli("job", "run", "-detach", writeJob("urgent", 80))).toMatchObject({ code: 0 });
  await until("the third job runs", () => Promise.resolve(entries().includes("begin urgent")));
  expect(entries().slice(before)).toEqual(["begin slow", "end slow", "begin urgent"]);
});
