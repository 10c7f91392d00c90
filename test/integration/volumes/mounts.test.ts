import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import {
  AgentProcess,
  type AllocRow,
  BUSYBOX_IMAGE,
  ContainerDaemon,
  drover,
  eventLines,
  rootComponents,
  scriptJob,
  until,
} from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-mounts-"));
const at = (name: string): string => join(folder, name);

afterAll(() => rmSync(folder, { recursive: true, force: true }));

function startWith(names: readonly string[], plugins = ""): Promise<AgentProcess> {
  const blocks = names.map(
    (name) => `host_volume "${name}" {\npath = "${at(name)}"\nread_only = ${name === "shared"}\n}\n`,
  );
  writeFileSync(at("agent.hcl"), `client {\n${blocks.join("")}}\n${plugins}`);
  return AgentProcess.start(["-dev", "-config", "agent.hcl"], folder);
}

async function succeeded(agent: AgentProcess, id: string, count: number): Promise<AllocRow[]> {
  const rows = await until(`${id} has ended`, async () => {
    const all = await agent.call<AllocRow[]>(`/v1/job/${id}/allocations`);
    return all.filter(({ ClientStatus }) => ["complete", "failed"].includes(ClientStatus)).length >= count && all;
  });
  for (const row of rows) expect(eventLines(row).join("\n")).toContain("Terminated: Exit Code: 0");
  return rows;
}

function copyingJob(): object {
  const Volumes = {
    input: { Name: "input", Type: "host", Source: "shared", ReadOnly: true },
    output: { Name: "output", Type: "host", Source: "own", PerAlloc: true },
  };
  const VolumeMounts = [
    { Volume: "input", Destination: "/input" },
    { Volume: "output", Destination: "${NOMAD_TASK_DIR}/output" },
    { Volume: "output", Destination: "view", ReadOnly: true },
  ];
  const script =
    "touch /input/x /view/x; echo $(cat /input/word) $NOMAD_ALLOC_INDEX > /local/output/copy; test -s /view/copy";
  return scriptJob("copy", script, {
    type: "batch",
    count: 2,
    group: { Volumes },
    task: { Driver: "exec", VolumeMounts },
  });
}

test.skipIf(!rootComponents("/usr/sbin/runc"))("tasks read a shared volume, and write only to their own", async () => {
  const names = ["shared", "own[0]", "own[1]"];
  for (const name of names) {
    mkdirSync(at(name));
    chmodSync(at(name), 0o777);
  }
  writeFileSync(at("shared/word"), "hello");
  const agent = await startWith(names);
  onTestFinished(async () => void (await agent.stop()));
  await agent.call("/v1/jobs", copyingJob());
  const rows = await succeeded(agent, "copy", 2);
  expect(names.map((name) => readdirSync(at(name)))).toEqual([["word"], ["copy"], ["copy"]]);
  const cli = async (...args: string[]): Promise<string> => (await drover(args, folder, agent.address)).out;
  expect(await cli("alloc", "status", rows[0]?.ID ?? "")).toMatch(/^output +true +own\[[01]\] +view$/m);
  expect(await cli("node", "status", "-self", "-verbose")).toMatch(/^shared +true +\//m);
  expect(agent.output).not.toContain("has no effect");
  // Stopping the agent removes the allocation folders in which the volumes were mounted. The data must survive that.
  await agent.stop();
  expect(names.slice(1).map((name) => readFileSync(at(`${name}/copy`), "utf8"))).toEqual(["hello 0\n", "hello 1\n"]);
});

test.skipIf(!ContainerDaemon.isAvailable("docker"))("docker and exec can write to the example volume", async () => {
  const daemon = await ContainerDaemon.start("docker");
  onTestFinished(() => daemon.stop());
  const agent = await startWith([], daemon.pluginBlock());
  onTestFinished(async () => void (await agent.stop()));
  await drover(["volume", "init"], folder, agent.address);
  const id = /with ID (\S+)/.exec((await drover(["volume", "create", "volume.hcl"], folder, agent.address)).out)?.[1];
  const group = { Volumes: { data: { Name: "data", Type: "host", Source: "data" } } };
  for (const Driver of ["docker", "exec"]) {
    const Config = {
      command: "/bin/touch",
      args: [`/data/${Driver}`],
      ...(Driver === "docker" && { image: BUSYBOX_IMAGE }),
    };
    const task = { Driver, Config, VolumeMounts: [{ Volume: "data", Destination: "/data" }] };
    await agent.call("/v1/jobs", scriptJob(Driver, "", { type: "batch", group, task }));
    await succeeded(agent, Driver, 1);
  }
  const { HostPath } = await agent.call<{ HostPath: string }>(`/v1/volume/host/${id}`);
  expect(readdirSync(HostPath)).toEqual(["docker", "exec"]);
});

test("an agent does not start if the path of a volume is missing", async () => {
  await expect(startWith(["absent"])).rejects.toThrow('of host volume "absent" does not exist');
});
