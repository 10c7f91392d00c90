import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { AgentProcess, killStrays, WatchedJob } from "#test/support";

const STORY = "alloc/data/story";
const say = (line: string): string => `echo ${line} >>../${STORY}`;
const serve = (name: string): string =>
  `trap '${say(`${name} stops`)}; exit' TERM; ${say(`${name} runs`)}; while :; do sleep 1 & wait; done`;
const after = (line: string): string => `until tail -1 ../${STORY} | grep -q '${line}'; do sleep 0.05; done`;

function task(Name: string, script: string, more: object = {}): object {
  const Config = { command: "/bin/sh", args: ["-c", script] };
  const small = { Resources: { CPU: 20, MemoryMB: 16 }, LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 } };
  return { Name, Driver: "raw_exec", Config, KillSignal: "SIGTERM", KillTimeout: 30e9, ...small, ...more };
}

const Tasks = [
  task("proxy", serve("proxy"), { Lifecycle: { Hook: "prestart", Sidecar: true } }),
  task("migrate", `${after("proxy runs")}; ${say("migrated to $SCHEMA")}`, {
    Lifecycle: { Hook: "prestart" },
    Templates: [{ EmbeddedTmpl: "SCHEMA={{ add 1 2 }}", DestPath: "secrets/env", Envvars: true }],
  }),
  task("main", serve("main")),
  task("report", say("reported"), { Lifecycle: { Hook: "poststop" } }),
];

test("a migration runs before the main task, a sidecar around it, and a poststop task last", async ({
  onTestFinished,
}) => {
  const folder = mkdtempSync(join(tmpdir(), "drover-lifecycle-"));
  const agent = await AgentProcess.start(["-dev", "-data-dir", join(folder, "data")], folder);
  onTestFinished(async () => {
    await agent.stop();
    killStrays(folder);
    rmSync(folder, { recursive: true, force: true });
  });
  const job = await WatchedJob.run(agent, join(folder, "data"), "shop", "", { type: "service", group: { Tasks } });
  const start = "proxy runs\nmigrated to 3\nmain runs\n";
  await job.prints(start, STORY);
  await job.reports("Started");

  await agent.call(`/v1/client/allocation/${(await job.allocation()).ID}/restart`, { AllTasks: true });
  await job.prints(`stops\n${start}`, STORY);

  await agent.call("/v1/job/shop", undefined, "DELETE");
  expect(await job.ends()).toBe("complete");
  expect(job.read(STORY)).toMatch(new RegExp(`^${start}(\\w+ stops\n){2}${start}main stops\nproxy stops\nreported\n$`));
});
