import { execFile } from "node:child_process";
import { randomInt } from "node:crypto";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkout, killStrays, until } from "#test/support";
import { type Root, terraform, Workspace } from "./workspace.ts";

const SERVERS = ["eu-server-1", "eu-server-2", "eu-server-3"];
const PATIENCE_MS = 120_000;
const SERVER_CONFIG = `
server {
  raft_multiplier = 3
  server_join { retry_interval = "1s" }
}
autopilot {
  server_stabilization_time = "1s"
  last_contact_threshold    = "3s"
}`;
const JOB = `job "sleeper" {
  group "sleeper" {
    count = 2
    spread { attribute = "\${node.unique.name}" }
    update { min_healthy_time = "1s" }
    migrate { min_healthy_time = "1s" }
    task "sleep" {
      driver = "raw_exec"
      config {
        command = "sh"
        args    = ["-c", "while [ -d $NOMAD_TASK_DIR ]; do sleep 1; done"]
      }
    }
  }
}`;

const program = join(checkout, "bin/drover");
const variables = {
  program,
  network: `127.${randomInt(100, 250)}.${randomInt(250)}`,
  server_config: SERVER_CONFIG,
  client_count: 2,
};
let workspace: Workspace;
let root: Root;

async function run(file: string, args: string[], environment: object = {}): Promise<string> {
  const env = { ...root.environment, DROVER_WAIT_SECONDS: "60", TERRAFORM: terraform, ...environment };
  return (await promisify(execFile)(file, args, { cwd: root.path, env })).stdout;
}

const drover = (...args: string[]) => run(program, args);
const roll = (names: string[], environment = {}) => run("../../roll", ["-yes", ...names], environment);
const pidOf = (name: string) => Number(readFileSync(join(root.path, name, "pid"), "utf8"));
const outdated = () => root.outputs()["outdated_machines"]?.value;

async function allocations(): Promise<string[]> {
  const out = await drover("job", "allocs", "-t", "{{range .}}{{.NodeName}} {{.ClientStatus}},{{end}}", "sleeper");
  return out.match(/[^,\n]+/g)?.sort() ?? [];
}

describe.skipIf(!terraform)("real agents with the configuration, the guards and the roll of the clouds", () => {
  beforeAll(async () => {
    workspace = await Workspace.create();
    const folder = "examples/loopback";
    cpSync(join(import.meta.dirname, "fixtures/loopback"), join(workspace.path, folder), { recursive: true });
    root = await workspace.init(folder);
    root.variables(variables);
    await root.run("apply", "-auto-approve");
    root = workspace.root(folder, root.outputs()["environment"]?.value as Record<string, string>);
    const nodes = () => drover("node", "status", "-t", "{{range .}}{{.Status}}{{end}}");
    await until("two clients", async () => (await nodes()).includes("readyready"), PATIENCE_MS, 1000);
    writeFileSync(join(root.path, "sleeper.hcl"), JOB);
    await drover("job", "run", "sleeper.hcl");
  });

  afterAll(() => {
    killStrays(workspace.path);
    workspace.remove();
  });

  it("answers to the DNS name of the API", async () => {
    const route = ["--connect-to", `::${variables.network}.3:`, "--cacert", "eu-server-3/etc/ca.pem"];
    expect(await run("curl", ["-sS", ...route, "https://drover.example.com:4646/v1/regions"])).toContain('["eu"]');
  });

  it("keeps a working server that Terraform is told to replace", async () => {
    const before = pidOf("eu-server-1");
    const replace = root.run("apply", "-auto-approve", '-replace=terraform_data.machine["eu-server-1"]');
    await expect(replace).rejects.toThrow(/eu-server-1\s+was\s+kept/);
    expect(pidOf("eu-server-1")).toBe(before);
  });

  it("keeps the management token when the guards refuse a destroy", async () => {
    const destroy = run(String(terraform), ["destroy", "-auto-approve"], { DROVER_TOKEN: "" });
    await expect(destroy).rejects.toThrow(/Set\s+DROVER_TOKEN/);
    const token = root.state().resources.find(({ name }) => name === "token");
    expect(token?.values.hex).toBe(root.environment["DROVER_TOKEN"]?.replaceAll("-", ""));
  });

  it("drains a client before it removes it", async () => {
    expect(await allocations()).toEqual(["eu-default-1 running", "eu-default-2 running"]);
    root.variables({ ...variables, client_count: 1, server_config: `${SERVER_CONFIG}\nlog_level = "warn"` });
    await root.run("apply", "-auto-approve");
    expect(existsSync(join(root.path, "eu-default-2"))).toBe(false);
    expect(await allocations()).toContain("eu-default-2 complete");
  });

  it("replaces all outdated servers without losing the region's state", async () => {
    expect(outdated()).toEqual(SERVERS);
    const [client, ...servers] = ["eu-default-1", ...SERVERS].map(pidOf);
    await roll([]);
    expect(outdated()).toEqual([]);
    expect(SERVERS.map(pidOf).filter((pid) => servers.includes(pid))).toEqual([]);
    expect(pidOf("eu-default-1")).toBe(client);
    expect(await allocations()).toEqual(["eu-default-1 running", "eu-default-1 running", "eu-default-2 complete"]);
  });

  it("replaces a client by name, and waits until the new one is ready", async () => {
    await roll(["eu-default-1"], { DROVER_DRAIN_SECONDS: "1" });
    const template = "{{range .}}{{.Name}} {{.Status}} {{.SchedulingEligibility}},{{end}}";
    const nodes = await drover("node", "status", "-t", template);
    expect(nodes.match(/eu-default-1 \w+ ineligible|eu-default-1 ready eligible/g)).toHaveLength(2);
  });

  it("stops at a replacement that does not start, and then spares the other servers", async () => {
    root.variables({ ...variables, client_count: 1, server_config: "not a configuration" });
    await root.run("apply", "-auto-approve");
    const before = pidOf("eu-server-2");
    await expect(roll([], { DROVER_WAIT_SECONDS: "5" })).rejects.toThrow("Stopped after waiting");
    expect(outdated()).toEqual(["eu-server-2", "eu-server-3"]);
    await expect(roll([], { DROVER_WAIT_SECONDS: "0" })).rejects.toThrow("Stopped after waiting");
    expect(pidOf("eu-server-2")).toBe(before);
  });
});
