import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, type AllocRow, eventLines, freePorts, killStrays, scriptJob, until } from "#test/support";

type Placed = AllocRow & { readonly NodeID: string; readonly NodeName: string };

/** Fills the ephemeral disk with enough data for a transfer to last until the test interrupts it. */
const FILL = `cd alloc/data
mkdir -m 750 private empty many
head -c 20000000 /dev/urandom >private/large
echo text >'na me'; chmod 640 'na me'; ln 'na me' private/same; ln -s /etc/passwd link; mkfifo pipe
[ "$(id -u)" != 0 ] || chown -h 1234:5678 private 'na me' link
seq 1000 | split -l 1 -a 4 - many/`;
const LIST = `cd alloc/data
find . -mindepth 1 ! -type p -printf '%p %y %m %U:%G %n %l %TY-%Tj\\n' | sort
find . -type f -exec cksum {} + | sort`;

const folder = mkdtempSync(join(tmpdir(), "drover-migration-"));
const agents = new Map<string, AgentProcess>();
/** The server. Its agent also runs the node `first`. */
let server: AgentProcess;
let current: Placed;
let listing: string;

const rootOf = ({ NodeName, ID }: Placed): string => join(folder, NodeName, "alloc", ID);
const shell = (alloc: Placed, script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd: rootOf(alloc) }).toString();
const argumentsOf = (name: string) => ["-config", "client.hcl", "-node", name, "-data-dir", join(folder, name)];

async function startClient(name: string): Promise<void> {
  agents.set(name, await AgentProcess.start([...argumentsOf(name), "-config", "join.hcl"], folder));
}

function allocation(node: string, isWanted = (alloc: Placed) => alloc.ClientStatus === "running"): Promise<Placed> {
  return until(`the allocation on ${node} gets further`, async () => {
    const all = await server.call<Placed[]>("/v1/job/cache/allocations");
    return all.find((alloc) => alloc.NodeName === node && alloc.DesiredStatus === "run" && isWanted(alloc));
  });
}

const drain = ({ NodeID }: Placed) => server.call(`/v1/node/${NodeID}/drain`, { DrainSpec: { Deadline: 600e9 } });
const reopen = ({ NodeID }: Placed) => server.call(`/v1/node/${NodeID}/drain`, { DrainSpec: null, MarkEligible: true });
const isDraining = async ({ NodeID }: Placed) => (await server.call<{ Drain: boolean }>(`/v1/node/${NodeID}`)).Drain;

async function killInTransfer(name: string, target: Placed): Promise<void> {
  const partial = `${rootOf(target)}.incoming/allocation/alloc/data`;
  await expect.poll(() => existsSync(partial), { interval: 2, timeout: 60_000 }).toBe(true);
  await agents.get(name)?.kill();
}

beforeAll(async () => {
  const ports = await freePorts();
  // These nodes garbage collect every finished allocation as early as possible.
  const client = 'client {\nenabled = true\ngc_interval = "100ms"\ngc_max_allocs = 0\n}';
  writeFileSync(join(folder, "client.hcl"), `${client}\nplugin "raw_exec" {\nconfig { enabled = true }\n}`);
  writeFileSync(join(folder, "join.hcl"), `client { servers = ["127.0.0.1:${ports.rpc}"] }`);
  writeFileSync(join(folder, "server.hcl"), 'server {\nenabled = true\nheartbeat_grace = "5m"\n}');
  server = await AgentProcess.start([...argumentsOf("first"), "-config", "server.hcl"], folder, ports);
  agents.set("first", server);
  const script = `trap 'echo stop >>local/history; exit' INT; echo start >>local/history; while :; do sleep 0.1; done # ${folder}`;
  const group = {
    EphemeralDisk: { Migrate: true, SizeMB: 100 },
    Update: { MaxParallel: 0 },
    Migrate: { MinHealthyTime: 1e6 },
  };
  await server.call("/v1/jobs", scriptJob("cache", script, { group, task: { KillTimeout: 20e9 } }));
  current = await allocation("first");
  shell(current, FILL);
  listing = shell(current, LIST);
});

afterAll(async () => {
  for (const agent of agents.values()) await agent.kill();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

let first: Placed;

test("a group moves away from a draining node with its disk, although the new node is killed meanwhile", async () => {
  first = current;
  await startClient("second");
  await drain(first);
  const pending = await allocation("second", () => true);
  await killInTransfer("second", pending);
  await server.call("/v1/system/gc", {}).catch(() => undefined);
  expect([existsSync(rootOf(pending)), await isDraining(first)]).toEqual([false, true]);
  await startClient("second");
  current = await allocation("second");
  expect(shell(current, LIST)).toBe(listing);
  expect(readFileSync(join(rootOf(current), "main/local/history"), "utf8")).toMatch(/^start\nstop\n/);
  expect(eventLines(current).join("\n")).toMatch(/Migrated the data of .*: 1005 files, 19.1 MiB; left out 1 .*"pipe"/);
  expect(readdirSync(join(folder, "second/alloc"))).toEqual([current.ID]);
  await until(
    "the old node is drained and empty",
    async () => !existsSync(rootOf(first)) && !(await isDraining(first)),
  );
});

test("the data survives if the old node crashes and the new allocation is replaced before it starts", async () => {
  await startClient("third");
  await drain(current);
  const pending = await allocation("third", () => true);
  await killInTransfer("second", pending);
  await reopen(first);
  await server.call(`/v1/node/${pending.NodeID}/drain`, { DrainSpec: { Deadline: -1 } });
  await allocation("first", () => true);
  await startClient("second");
  const second = current;
  current = await allocation("first");
  expect(shell(current, LIST)).toBe(listing);
  await until("no part of the data is left", () => readdirSync(join(folder, "third/alloc")).length === 0);
  await reopen(second);
});

test("a group whose old node is gone starts with an empty disk, and says so", async () => {
  await drain(current);
  current = await allocation("second");
  await reopen(first);
  await agents.get("second")?.kill();
  await server.call(`/v1/node/${current.NodeID}/purge`, {});
  const fresh = await allocation("first");
  expect(eventLines(fresh).join("\n")).toMatch(/Starting without the data of .*: its node is gone/);
  expect(shell(fresh, LIST)).toBe("");
});
