import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, drover, until } from "#test/support";

/** These tests run tasks that reserve CPU cores. */
const folder = mkdtempSync(join(tmpdir(), "drover-cores-"));
let agent: AgentProcess;

beforeAll(async () => {
  agent = await AgentProcess.start(["-dev"], folder);
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

const cli = (...args: string[]) => drover(args, folder, agent.address);

/** Writes a job whose task prints the cores that it may run on. */
function writeJob(id: string, resources: string): string {
  const file = join(folder, `${id}.hcl`);
  const script = 'echo "$NOMAD_CPU_CORES"; grep Cpus_allowed_list /proc/self/status; exec sleep 900';
  writeFileSync(
    file,
    `job "${id}" {
  type = "batch"
  group "work" {
    task "main" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(script)}]
      }
      resources {
        ${resources}
      }
    }
  }
}
`,
  );
  return file;
}

function outputOf(jobId: string): Promise<string> {
  return until("the task has told its cores", async () => {
    const [{ ID: id } = { ID: "" }] = await agent.call<{ ID: string }[]>(`/v1/job/${jobId}/allocations`);
    const { out } = await cli("alloc", "logs", id);
    return out.includes("Cpus_allowed_list") && out;
  });
}

test.runIf(process.platform === "linux")("a task runs only on its own cores, and no other task gets them", async () => {
  expect(await cli("job", "run", writeJob("first", "cores = 1"))).toMatchObject({ code: 0 });
  expect(await outputOf("first")).toMatch(/^(\d+)\nCpus_allowed_list:\s+\1\n$/);
  const { code, out } = await cli("job", "run", writeJob("second", `cores = ${availableParallelism()}`));
  expect([code, out]).toEqual([2, expect.stringContaining('Dimension "cores" exhausted')]);

  expect(await cli("job", "run", writeJob("shared", "cpu = 10"))).toMatchObject({ code: 0 });
  const [own] = /Cpus_allowed_list.*\n/.exec(readFileSync("/proc/self/status", "utf8")) ?? [];
  expect(await outputOf("shared")).toBe(`\n${own}`);
});
