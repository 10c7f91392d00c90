import { execFile } from "node:child_process";
import { randomInt, randomUUID } from "node:crypto";
import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkout, killStrays } from "#test/support";
import { type Root, terraform, Workspace } from "./workspace.ts";

const PORT_COUNT = 400;
let workspace: Workspace;
let root: Root;
let common: { program: string; first_port: number };

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}

/** `freeTcpPorts` has no ranges of this length, so this function looks below the ports that it hands out. */
async function freeRange(): Promise<number> {
  for (let tries = 0; tries < 20; tries++) {
    const first = PORT_COUNT * randomInt(5, 25);
    const ports = Array.from({ length: PORT_COUNT }, (_, index) => first + index);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return first;
  }
  throw new Error(`no ${PORT_COUNT} consecutive ports are free`);
}

/** Runs a script after the `export` lines that the example prints. By default, it runs the example's own commands. */
async function shell(script?: string): Promise<string> {
  const [exports, commands] = String(root.outputs()["usage"]?.value).split("\n\n");
  return (await promisify(execFile)("sh", ["-ec", `${exports}\n${script ?? commands}`])).stdout;
}

/** Returns the command lines of the processes that work in the example's folder, which includes the tasks. */
function processes(): string[] {
  return readdirSync("/proc").flatMap((pid) => {
    try {
      const line = readFileSync(`/proc/${pid}/cmdline`, "utf8");
      return `${line} ${readlinkSync(`/proc/${pid}/cwd`)}`.includes(root.path) ? [line] : [];
    } catch {
      return [];
    }
  });
}

async function applyWithoutPrintingSecrets(...args: string[]): Promise<void> {
  const out = await root.run("apply", "-auto-approve", ...args);
  const secrets = ["token", "gossip-key"].map((name) =>
    readFileSync(join(root.path, ".drover/drover.trust", name), "utf8"),
  );
  for (const secret of [...secrets, "PRIVATE KEY"]) expect(out + processes().join()).not.toContain(secret.trim());
}

describe.skipIf(!terraform)("examples/laptop", () => {
  beforeAll(async () => {
    workspace = await Workspace.create();
    root = await workspace.init("examples/laptop");
    common = { program: join(checkout, "bin/drover"), first_port: await freeRange() };
    root.variables({ ...common, us: { clients: 2 } });
  });

  afterAll(async () => {
    // Only a destroy finds the tasks that a failed test has left.
    if (existsSync(join(root.path, ".drover"))) await root.run("destroy", "-auto-approve").catch(console.error);
    killStrays(workspace.path);
    workspace.remove();
  });

  it("is valid, and a plan starts nothing", async () => {
    await root.run("validate");
    await root.run("plan", "-out=plan");
    expect(existsSync(join(root.path, ".drover"))).toBe(false);
  });

  it("runs a job that answers in both regions, as the printed commands show", async () => {
    await applyWithoutPrintingSecrets("plan");
    const out = await shell();
    expect(out.match(/^hello from .*/gm)?.sort()).toEqual([
      "hello from eu-default-1 in eu",
      "hello from eu-default-1 in eu",
      "hello from us-default-1 in us",
      "hello from us-default-2 in us",
    ]);
    await expect(shell("DROVER_TOKEN= drover job status -region us")).rejects.toThrow("403");
  });

  it("plans no further changes", async () => {
    expect(await root.run("plan", "-detailed-exitcode")).toContain("No changes.");
  });

  it("can be bootstrapped again only with its own token, and prints no token", async () => {
    const bootstrap = await workspace.init("modules/bootstrap");
    const authority = await shell('cat "$DROVER_CACERT"');
    const api = {
      address: `https://127.0.0.1:${common.first_port}`,
      ca_cert_pem: authority,
      tls_server_name: "server.eu.drover",
    };
    const otherToken = randomUUID();
    bootstrap.variables({ api, token: otherToken });
    const refusal = await bootstrap.run("apply", "-auto-approve").catch(String);
    expect(refusal.replace(/\s+/g, " ")).toContain("set up with another token");
    bootstrap.variables({ api, token: root.outputs()["token"]?.value });
    const out = (await bootstrap.run("apply", "-auto-approve")) + (await bootstrap.run("plan", "-destroy"));
    expect(refusal + out).not.toContain(otherToken);
  });

  it("adds servers, and drains a client before it removes it", async () => {
    root.variables({ ...common, eu: { servers: 3 } });
    await applyWithoutPrintingSecrets();
    expect(await shell("drover operator autopilot health -t '{{.Healthy}} {{len .Voters}}'")).toContain("true 3");
    const template = "{{range .}}{{.NodeName}} {{.ClientStatus}},{{end}}";
    const allocations = await shell(`drover job allocs -region us -t '${template}' hello`);
    expect(allocations.match(/[^,\n]+/g)?.sort()).toEqual([
      "us-default-1 running",
      "us-default-1 running",
      "us-default-2 complete",
    ]);
    expect(processes().join()).not.toContain("us-default-2");
  });

  it("leaves no process, mount or folder after a destroy", async () => {
    expect(processes().join()).toContain("hello from");
    await root.run("destroy", "-auto-approve");
    expect(processes()).toEqual([]);
    expect(readFileSync("/proc/mounts", "utf8")).not.toContain(root.path);
    expect(existsSync(join(root.path, ".drover"))).toBe(false);
  });
});
