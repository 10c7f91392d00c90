import { execFile } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkout, type CommandResult, component, drover, freePorts, killStrays } from "#test/support";

const ansible = component("ansible-playbook");
const isRolling = process.env["DROVER_ANSIBLE_ROLLING"] === "1";
const ONLY_ON_REQUEST = "updating three servers takes over a minute of processor time: set DROVER_ANSIBLE_ROLLING=1";
const SERVERS = isRolling ? ["server-1", "server-2", "server-3"] : ["server-1"];
const token = randomUUID();
const gossipKey = randomBytes(32).toString("base64");
/** Without this setting, a new server would have to be healthy for ten seconds before it votes. */
const QUICK_AUTOPILOT = 'autopilot {\n  server_stabilization_time = "100ms"\n  last_contact_threshold = "1s"\n}\n';
let folder: string;

/** Creates the folders of a machine, and a Python whose programs belong to that machine. Returns its variables. */
async function machine(name: string): Promise<[string, object]> {
  const home = join(folder, name);
  mkdirSync(join(home, "etc"), { recursive: true });
  const path = [join(import.meta.dirname, "fixtures"), join(checkout, "bin"), dirname(process.execPath)].join(":");
  const python = `#!/bin/sh\nMACHINE='${home}' PATH='${path}':"$PATH" exec /usr/bin/python3 -S "$@"\n`;
  writeFileSync(join(home, "python"), python, { mode: 0o755 });
  return [name, { ansible_python_interpreter: join(home, "python"), drover_ports: await freePorts() }];
}

async function writeInventory(): Promise<void> {
  const vars = {
    ansible_connection: "local",
    ansible_become: false,
    drover_address: "127.0.0.1",
    drover_region: "eu",
    drover_package: "not installed",
    drover_certificates: folder,
    drover_gossip_key: gossipKey,
    drover_management_token: token,
    drover_health_delay_seconds: 1,
    drover_extra_config: QUICK_AUTOPILOT,
  };
  const children = {
    drover_servers: { hosts: Object.fromEntries(await Promise.all(SERVERS.map(machine))) },
    drover_clients: { hosts: Object.fromEntries([await machine("client-1")]) },
  };
  writeFileSync(join(folder, "inventory.json"), JSON.stringify({ all: { vars, children } }));
}

function ansiblePlaybook(...args: string[]): Promise<CommandResult> {
  const env = { ...process.env, LC_ALL: "C.UTF-8", ANSIBLE_HOME: folder, ANSIBLE_REMOTE_TEMP: join(folder, "tmp") };
  return new Promise((resolve) => {
    const options = { cwd: join(checkout, "deploy/ansible"), env };
    const child = execFile(String(ansible), ["site.yml", ...args], options, (_, out, errors) =>
      resolve({ code: child.exitCode, out: out + errors }),
    );
  });
}

/** Runs the playbook without installing the package. Also returns the agents that it started, in that order. */
async function play(variables: object, ...args: string[]): Promise<CommandResult & { starts: string[] }> {
  const places = {
    drover_config_dir: join(folder, "{{ inventory_hostname }}/etc"),
    drover_data_dir: join(folder, "{{ inventory_hostname }}/data"),
    drover_file_owner: String(userInfo().uid),
    drover_file_group: String(userInfo().gid),
  };
  writeFileSync(join(folder, "starts"), "");
  const extra = JSON.stringify({ ...places, ...variables });
  const result = await ansiblePlaybook(
    "-i",
    join(folder, "inventory.json"),
    "--skip-tags=package",
    "-e",
    extra,
    ...args,
  );
  return { ...result, starts: readFileSync(join(folder, "starts"), "utf8").split("\n").slice(0, -1) };
}

describe.skipIf(!ansible)("the Ansible playbook", () => {
  const change = { drover_extra_config: `${QUICK_AUTOPILOT}log_level = "warn"\n` };

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "drover-ansible-"));
    await drover(["tls", "ca", "create"], folder);
    for (const role of ["-server", "-client"]) await drover(["tls", "cert", "create", role, "-region", "eu"], folder);
    await writeInventory();
  });

  afterAll(() => {
    killStrays(folder);
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });

  it("passes the syntax check with the example inventory", async () => {
    const { code, out } = await ansiblePlaybook("-i", "inventory.example.yml", "--syntax-check");
    expect([code, out.trim()]).toEqual([0, "playbook: site.yml"]);
  });

  it("forms a region with TLS and access control, and prints no secret", async () => {
    const { code, out, starts } = await play({}, "-vvv", "--diff");
    expect(code, out.slice(-4000)).toBe(0);
    expect(starts).toHaveLength(SERVERS.length + 1);
    expect(starts.at(-1)).toBe("client-1 drover-client");
    for (const secret of [token, gossipKey, "PRIVATE KEY", "eyJ"]) expect(out).not.toContain(secret);
    expect(statSync(join(folder, "client-1/etc/agent-key.pem")).mode & 0o777).toBe(0o600);
    expect(readFileSync(join(folder, "client-1/etc/agent.hcl"), "utf8")).not.toContain(gossipKey);
  });

  it("restarts nothing while the region lacks a voter", async () => {
    const expectation = { drover_region_servers: [...SERVERS, "missing"], drover_authoritative_region: "eu" };
    const { code, out, starts } = await play({ ...expectation, drover_health_retries: 1 });
    expect(out).toContain(`The region eu does not have ${SERVERS.length + 1} healthy voters`);
    expect([code, starts]).toEqual([2, []]);
  });

  it("restarts nothing while a server is unhealthy", async ({ skip }) => {
    skip(!isRolling, ONLY_ON_REQUEST);
    const pid = Number(readFileSync(join(folder, "server-3/pid"), "utf8"));
    process.kill(pid, "SIGSTOP");
    const { code, out, starts } = await play({ ...change, drover_health_retries: 1 }).finally(() =>
      process.kill(pid, "SIGCONT"),
    );
    expect(out).toContain("The region eu does not have 3 healthy voters");
    expect([code, starts]).toEqual([2, []]);
  });

  it("restarts the servers in turn after a change, and then the clients", async ({ skip }) => {
    skip(!isRolling, ONLY_ON_REQUEST);
    const { code, out, starts } = await play(change);
    expect(code, out).toBe(0);
    expect(starts).toEqual([...SERVERS.map((name) => `${name} drover-server`), "client-1 drover-client"]);
    const steps = out.match(/(?<=TASK \[drover : )(Ask autopilot|Restart the agent)/g)?.join(", ");
    expect(steps).toBe(`${"Ask autopilot, Restart the agent, Ask autopilot, ".repeat(3)}Restart the agent`);
  });

  it("changes nothing when it runs again", async ({ skip }) => {
    skip(!isRolling, ONLY_ON_REQUEST);
    const { code, out, starts } = await play(change, "--limit", "server-2");
    expect([code, starts]).toEqual([0, []]);
    expect(out).toContain("changed=0");
  });
});
