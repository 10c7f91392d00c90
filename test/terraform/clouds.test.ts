import { readdirSync, readFileSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkout } from "#test/support";
import { breakModules, FLAWED_POOL, flawsByCloud } from "./flaws.ts";
import { configurationProblems, unencrypted } from "./machines.ts";
import { portsOpenToWorld } from "./open-ports.ts";
import { leaks } from "./secrets.ts";
import { machinesOf, type Resource, userDataOf } from "./state.ts";
import { type Root, sources, terraform, Workspace } from "./workspace.ts";

const examples = readdirSync(join(sources, "examples")).filter((name) => !["jobs", "laptop"].includes(name));

/** Terraform ignores those of these variables that an example does not declare. */
const environment = {
  TF_VAR_package: JSON.stringify({ url: "https://example.com/drover_0.1.0_amd64.deb", sha256: "0".repeat(64) }),
  TF_VAR_admin_cidr: "203.0.113.7/32",
  TF_VAR_project: "example-project",
  TF_VAR_ssh_key_fingerprint: "3b:16:bf:e4:8b:00:8b:b8:59:8c:a9:d3:f0:19:45:fa",
  PATH: `${join(checkout, "test/terraform/stand-in/bin")}:${process.env["PATH"]}`,
  // There are no agents that could be drained before their machine is destroyed.
  DROVER_UNGUARDED: "1",
};

// The module of each cloud is applied through its example. The tests of an example build on each other.
describe.skipIf(!terraform).each(examples)("examples/%s", (name) => {
  let workspace: Workspace;
  let example: Root;
  let printed = "";
  const apply = () => example.run("apply", "-auto-approve", "-refresh=false");
  const region = /^module "(eu|us)"/m.exec(readFileSync(join(sources, "examples", name, "main.tf"), "utf8"))?.[1];
  const machines = () => machinesOf(example.state()).filter(({ key }) => key.startsWith(`${region}-`));

  beforeAll(async () => {
    workspace = await Workspace.create();
    example = await workspace.init(`examples/${name}`, environment);
  });
  afterAll(() => workspace.remove());

  it("is valid, without warnings", async () => {
    expect(JSON.parse(await example.run("validate", "-json")).diagnostics).toEqual([]);
  });

  it("plans and creates three servers and two clients", async () => {
    printed = (await example.run("plan", "-out=plan")) + (await example.run("apply", "plan"));
    expect(namesOf(machines())).toEqual(["default-1", "default-2", "server-1", "server-2", "server-3"]);
  });

  it("has no changes in a second plan", async () => {
    expect(await example.run("plan")).toContain("No changes.");
  });

  // The first plan leaves user data and addresses unknown, so the checks read the state that the second plan confirms.
  it("opens only the documented ports to the world", () => {
    expect(portsOpenToWorld(example.state())).toEqual(documentedPorts());
  });

  it("encrypts the disks", () => {
    expect(unencrypted(example.state())).toEqual([]);
  });

  it("reveals no secret", () => {
    expect(leaks(example.state(), printed)).toEqual([]);
  });

  it("gives the agents valid configurations", async () => {
    expect(await configurationProblems(example.state(), workspace.path)).toEqual([]);
  });

  it("tells the servers the DNS name of the API, if it has one", () => {
    const host = new URL(String(example.state().outputs["address"]?.value)).hostname;
    const server = machines().find(({ key }) => key.endsWith("-server-1")) as Resource;
    if (!isIP(host)) expect(userDataOf(server)).toContain(`http_api_allowed_hosts = ["${host}"]`);
  });

  if (name === "aws") {
    it("stays within the default quota of Elastic IPs", () => {
      expect(example.state().resources.filter(({ type }) => type === "aws_eip")).toHaveLength(5);
    });
  }

  it("adds two servers and removes a client, without touching the other machines", async () => {
    const kept = machines().filter(({ key }) => !key.endsWith("-default-2"));
    example.edit("main.tf", /count = 3/, "count = 5");
    example.edit("main.tf", /count = 2/, "count = 1");
    await apply();
    expect(namesOf(machines())).toEqual(["default-1", "server-1", "server-2", "server-3", "server-4", "server-5"]);
    expect(machines()).toEqual(expect.arrayContaining(kept));
  });

  const flaws = flawsByCloud.get(name);
  if (flaws) {
    it("fails each check once its modules are broken", async () => {
      breakModules(example, name, flaws);
      const text = await apply();
      const state = example.state();
      const flawed = machinesOf(state).find(({ key }) => key.includes(FLAWED_POOL)) as Resource;
      expect(portsOpenToWorld(state)).toEqual(["4648/udp", ...documentedPorts()].sort());
      expect(unencrypted(state)).toEqual(flaws.length > 0 ? [flawed.key] : []);
      expect(leaks(state, text)).toEqual([`${flawed.type}.machine`, "output.bare_token", "output.key", "the terminal"]);
      const problems = await configurationProblems({ ...state, resources: [flawed] }, workspace.path);
      expect(problems).toEqual([expect.stringContaining("node_poll")]);
    });
  }

  it("destroys everything", async () => {
    await example.run("destroy", "-auto-approve", "-refresh=false");
    expect(example.state().resources).toEqual([]);
  });
});

/** Returns the names of machines without their region. */
function namesOf(machines: readonly Resource[]): string[] {
  return machines.map(({ key }) => key.replace(/^\w+-/, "")).sort();
}

/** Reads the table of the ports that the examples open to the world. */
function documentedPorts(): string[] {
  const section = /^## Ports\n[^]*?^## /m.exec(readFileSync(join(checkout, "docs/terraform.md"), "utf8"))?.[0] ?? "";
  const rows = [...section.matchAll(/^\| ([\d-]+) \| (\w+) \|/gm)];
  return rows.map(([, port, protocol]) => `${port}/${protocol}`.toLowerCase()).sort();
}
