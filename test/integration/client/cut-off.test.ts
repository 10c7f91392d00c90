/** These tests suspend a real client, or restart its server, while tasks run. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { identify, isSame } from "#client/process";
import { type AllocRow, killStrays, runLastingTask, scriptJob, SplitRegion, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-cut-off-"));
let region: SplitRegion;

interface Row {
  readonly ID: string;
  readonly Status: string;
  readonly ClientStatus: string;
  readonly ModifyIndex: number;
}

beforeAll(async () => {
  region = await SplitRegion.start(folder);
});

afterAll(async () => {
  await region.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true });
});

test("a node that was down reports a finished task before it becomes ready again", async () => {
  const script = `echo run >>${folder}/runs; while [ ! -e ${folder}/go ]; do sleep 0.1; done; echo end >>${folder}/runs`;
  const runs = () => readFileSync(join(folder, "runs"), "utf8").split("\n").filter(Boolean);
  const { server } = region;
  await server.call("/v1/jobs", scriptJob("once", script, { type: "batch" }));
  const allocations = () => server.call<Row[]>("/v1/job/once/allocations");
  const running = await until("it runs", async () =>
    (await allocations()).find((row) => row.ClientStatus === "running"),
  );

  region.client.signal("SIGSTOP");
  writeFileSync(join(folder, "go"), "");
  await until("the task has ended", () => runs().length === 2);
  await until("the node is down", async () => (await region.node())?.Status === "down");
  region.client.signal("SIGCONT");
  const node = await until("the node is ready", async () => {
    const found = await region.node();
    return found?.Status === "ready" && found;
  });
  const ended = (await allocations()).find((row) => row.ID === running.ID);
  expect(ended).toMatchObject({ ClientStatus: "complete" });
  expect(ended?.ModifyIndex).toBeLessThan(node.ModifyIndex);
  await until("the job is done", async () => (await server.call<Row>("/v1/job/once")).Status === "dead");
  expect(runs()).toEqual(["run", "end"]);
});

test("work that ends after a suspended node was told to stop it does not run again", async () => {
  const script = `while [ ! -e ${folder}/go-late ]; do sleep 0.1; done; echo $PPID >>${folder}/shells`;
  const { server, client } = region;
  await server.call("/v1/jobs", scriptJob("late", script, { type: "batch" }));
  const statuses = async () => (await server.call<Row[]>("/v1/job/late/allocations")).map((row) => row.ClientStatus);
  await until("it runs", async () => (await statuses()).includes("running"));

  client.signal("SIGSTOP");
  await until("it is lost", async () => (await statuses()).includes("lost"));
  writeFileSync(join(folder, "shells"), "");
  writeFileSync(join(folder, "go-late"), "");
  const shell = await until("the task has ended", () => Number(readFileSync(join(folder, "shells"), "utf8")) || false);
  await until("the supervisor has seen its end", () => identify(shell) === undefined);
  client.signal("SIGCONT");
  await until("the node is ready", async () => (await region.node())?.Status === "ready");
  await until("the job is done", async () => (await server.call<Row>("/v1/job/late")).Status === "dead");
  expect(await statuses()).toEqual(["complete"]);
});

test("a node that was down is not ready until its stalled supervisor has reported finished work", async () => {
  const [shellFile, gate] = [join(folder, "stalled-shell"), join(folder, "go-stalled")];
  const { server, client } = region;
  writeFileSync(shellFile, "");
  const script = `echo $PPID >${shellFile}; while [ ! -e ${gate} ]; do sleep 0.1; done`;
  await server.call("/v1/jobs", scriptJob("stalled", script, { type: "batch" }));
  const statuses = async () => (await server.call<Row[]>("/v1/job/stalled/allocations")).map((row) => row.ClientStatus);
  await until("it runs", async () => (await statuses()).includes("running"));
  const shell = await until("its shell is known", () => Number(readFileSync(shellFile, "utf8")) || false);
  const shellStatus = () => readFileSync(`/proc/${shell}/status`, "utf8");
  const supervisor = Number(/^PPid:\s+(\d+)/m.exec(shellStatus())?.[1]);

  client.signal("SIGSTOP");
  process.kill(supervisor, "SIGSTOP");
  writeFileSync(gate, "");
  // The shell replaces itself with `sleep` once it has recorded the exit status.
  await until("the task has ended", () => /^Name:\s+sleep/m.test(shellStatus()));
  await until("it is lost", async () => (await statuses()).includes("lost"));
  client.signal("SIGCONT");
  await until("the node is back", async () => (await region.node())?.Status !== "down");
  // No event shows that the node is holding back, so it gets the time in which it would otherwise become ready.
  await sleep(1_500);
  const status = (await region.node())?.Status;
  process.kill(supervisor, "SIGCONT");
  expect(status).not.toBe("ready");
  await until("the node is ready", async () => (await region.node())?.Status === "ready");
  expect(await statuses()).toEqual(["complete"]);
});

test("the poststop task of recovered work gets its identity and variables, and its failure repeats nothing", async () => {
  const { server, client } = region;
  const [gate, seen] = [join(folder, "go-cleaned"), join(folder, "cleaned")];
  const task = (Name: string, script: string) => ({
    Name,
    Driver: "raw_exec",
    Config: { command: "/bin/sh", args: ["-c", script] },
    LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 },
  });
  const cleanup = {
    ...task("cleanup", `cat local/value >${seen}; while [ -e ${gate} ]; do sleep 0.1; done; exit 1`),
    Lifecycle: { Hook: "poststop" },
    Identity: { Name: "default", Env: true },
    Templates: [{ DestPath: "local/value", EmbeddedTmpl: '{{(nomadVar "nomad/jobs").key}}' }],
  };
  const Tasks = [task("main", `while [ ! -e ${gate} ]; do sleep 0.1; done`), cleanup];
  await server.call("/v1/var/nomad/jobs", { Items: { key: "value" } });
  await server.call("/v1/jobs", scriptJob("cleaned", "", { type: "batch", group: { Tasks } }));
  const rows = () => server.call<AllocRow[]>("/v1/job/cleaned/allocations");
  const becomes = (status: string) => until(status, async () => (await rows())[0]?.ClientStatus === status);
  await becomes("running");

  client.signal("SIGSTOP");
  writeFileSync(gate, "");
  await becomes("lost");
  client.signal("SIGCONT");
  await until("the task has its value", () => existsSync(seen) && readFileSync(seen, "utf8") === "value");
  await becomes("complete");
  rmSync(gate);
  await until("it has failed", async () =>
    (await rows()).some((row) => row.TaskStates?.["cleanup"]?.Events.at(-1)?.Type === "Not Restarting"),
  );
  expect(await rows()).toMatchObject([{ ClientStatus: "complete" }]);
});

test("a node keeps its tasks if its server comes back without its state", async () => {
  const task = await runLastingTask(region.server, folder, "stays");
  await region.restartServer("empty");
  const node = await until("the node is back", async () => {
    const found = await region.node();
    return found?.Status === "ready" && (found.StatusDescription !== "" || !isSame(task)) && found;
  });
  expect([isSame(task), node.StatusDescription]).toEqual([true, expect.stringContaining("has forgotten") as string]);
});

test("templates keep their services if the server comes back without its state", async () => {
  const task = {
    Templates: [{ DestPath: "local/ports", EmbeddedTmpl: '{{range nomadService "web"}}{{.Port}}{{end}}', Splay: 0 }],
  };
  const runOnPort = async (port: string): Promise<() => string> => {
    const link = join(folder, `ports-${port}`);
    const group = { Services: [{ Name: "web", Provider: "nomad", PortLabel: port }] };
    await region.server.call(
      "/v1/jobs",
      scriptJob("web", `ln -sf $PWD/local/ports ${link}; sleep 600; :`, { group, task }),
    );
    const read = (): string => (existsSync(link) ? readFileSync(link, "utf8") : "");
    await until("the template has the port", () => read() === port);
    return read;
  };
  const readOld = await runOnPort("81");
  await region.restartServer("empty-again");
  // Both tasks share one query, and the old one gets each answer first.
  await runOnPort("82");
  expect(readOld()).toBe("81");
});
