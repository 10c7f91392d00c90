import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, killStrays, scriptJob, WatchedJob } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-oversubscription-"));
const data = join(folder, "data");
const CONFIG = `
server {
  enabled = true
  default_scheduler_config { memory_oversubscription_enabled = true }
}
client { enabled = true }
plugin "raw_exec" {
  config { enabled = true }
}`;
let agent: AgentProcess;

beforeAll(async () => {
  writeFileSync(join(folder, "agent.hcl"), CONFIG);
  agent = await AgentProcess.start(["-config", "agent.hcl", "-data-dir", data], folder);
});
afterAll(async () => {
  await agent.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

async function outcomeOf(id: string): Promise<{ printed: string; isWarned: boolean }> {
  const script = 'echo "max=$NOMAD_MEMORY_MAX_LIMIT"';
  const more = { task: { Resources: { CPU: 20, MemoryMB: 32, MemoryMaxMB: 64 } } };
  const { Warnings } = await agent.call<{ Warnings: string }>("/v1/validate/job", scriptJob(id, script, more));
  const job = await WatchedJob.run(agent, data, id, script, more);
  await job.prints("\n");
  return { printed: job.read(), isWarned: Warnings.includes("memory_max value will be ignored") };
}

test("a task gets its memory_max while the region allows it, and a warning otherwise", async () => {
  expect(await outcomeOf("allowed")).toEqual({ printed: "max=64\n", isWarned: false });
  await agent.call("/v1/operator/scheduler/configuration", { MemoryOversubscriptionEnabled: false });
  expect(await outcomeOf("denied")).toEqual({ printed: "max=\n", isWarned: true });
});
