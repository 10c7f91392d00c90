import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type AllocRow, drover, eventLines, scriptJob, until } from "#test/support";
import { FailoverRegion, SERVERS } from "./failover-region.ts";

type Placed = AllocRow & { readonly NodeName: string; readonly NodeID: string; readonly JobVersion: number };

const region = new FailoverRegion();
const LARGE_BYTES = 2_000_000;
/** Keeps a task running until the test removes its folder. */
const IDLE = "while [ -d $NOMAD_ALLOC_DIR ]; do sleep 3; done";
const without = (name: string): string[] => SERVERS.filter((other) => other !== name);
const allocations = (job: string, server: string) => region.call<Placed[]>(server, `/v1/job/${job}/allocations`);
const put = (server: string, path: string, value: string) =>
  region.call(server, `/v1/var/${path}`, { Items: { value } });
const get = async (server: string, path: string, token?: string): Promise<string> =>
  (await region.call<{ Items: { value: string } }>(server, `/v1/var/${path}`, undefined, token)).Items.value;
/** One allocation on each node, which no failure of a server may disturb. */
let steady: Placed[];

async function roles(): Promise<[leader: string, follower: string, other: string]> {
  const leader = await region.leader();
  return [leader, ...without(leader)] as [string, string, string];
}

function running(job: string, count: number, server: string, version = 0): Promise<Placed[]> {
  return until(`${job} runs`, async () => {
    const all = await allocations(job, server);
    const found = all.filter((each) => each.ClientStatus === "running" && each.JobVersion === version);
    return found.length === count && found;
  });
}

/** Writes through all servers in turn while `act` runs, and then checks that every acknowledged write exists. */
async function underWrites(prefix: string, act: () => Promise<void>): Promise<void> {
  const acknowledged: string[] = [];
  let [count, isOver] = [0, false];
  const write = async (): Promise<boolean> => {
    const path = `${prefix}/${count++}`;
    await put(SERVERS[count % SERVERS.length] ?? "", path, "").then(
      () => acknowledged.push(path),
      () => undefined,
    );
    return isOver;
  };
  await Promise.all([until("the writes end", write, 240_000), act().finally(() => (isOver = true))]);
  const stored = await region.call<{ Path: string }[]>("server-1", `/v1/vars?prefix=${prefix}`);
  expect(acknowledged.length).toBeGreaterThan(3);
  expect(stored.map(({ Path }) => Path)).toEqual(expect.arrayContaining(acknowledged));
}

beforeAll(async () => {
  await region.open();
  const script = `head -c ${LARGE_BYTES} /dev/zero >$NOMAD_ALLOC_DIR/large; echo started; ${IDLE}`;
  await region.call("client", "/v1/jobs", scriptJob("steady", script, { type: "system" }));
  steady = await running("steady", 4, "server-1");
});

afterAll(() => region.close());

test("every agent reads what another has just written, and the leader checks the caller's token", async () => {
  for (const writer of SERVERS) {
    await put(writer, "fresh", writer);
    for (const reader of [...SERVERS, "client"]) expect(await get(reader, "fresh")).toBe(writer);
    expect((await region.send(writer, "/v1/var/fresh", { Items: { value: "" } }, "")).status).toBe(403);
  }
  expect(await region.call("client", "/v1/agent/servers")).toEqual(
    SERVERS.map((name) => region.server(name).rpcAddress).toSorted(),
  );
});

test("files and commands of every node are reachable through a follower", async () => {
  const [, follower, other] = await roles();
  for (const { ID } of steady) {
    const read = async () => (await region.send(follower, `/v1/client/fs/cat/${ID}?path=alloc/large`)).text();
    await until("the whole file arrives", async () => (await read()).length === LARGE_BYTES);
  }
  const { ID = "" } = steady.find(({ NodeName }) => NodeName === other) ?? {};
  const command = ["alloc", "exec", "-token", region.token, ID, "/bin/sh", "-c", "echo inside; exit 7"];
  expect(await drover(command, region.folder, region.agent(follower).address)).toEqual({ code: 7, out: "inside\n" });
});

test("a request without a node ID applies to the node of the agent that receives it", async () => {
  const [leader, follower] = await roles();
  await region.call(follower, "/v1/client/metadata", { Meta: { asked: "yes" } });
  const { NodeID } = steady.find(({ NodeName }) => NodeName === follower) ?? {};
  expect(await region.call(leader, `/v1/client/metadata?node_id=${NodeID}`)).toMatchObject({ Meta: { asked: "yes" } });
});

test("an ephemeral disk moves between the nodes of two followers", async () => {
  const [leader, ...followers] = await roles();
  const script = "echo ${node.unique.name} >>$NOMAD_ALLOC_DIR/data/visited; " + IDLE;
  for (const [version, node] of followers.entries()) {
    const group = {
      Constraints: [{ LTarget: "${node.unique.name}", Operand: "=", RTarget: node }],
      EphemeralDisk: { SizeMB: 10, Sticky: true, Migrate: true },
    };
    await region.call(node, "/v1/jobs", scriptJob("moving", script, { group }));
    const [moved] = await running("moving", 1, leader, version);
    const visited = () =>
      readFileSync(join(region.folder, node, "alloc", moved?.ID ?? "", "alloc/data/visited"), "utf8");
    await expect.poll(visited, { timeout: 30_000 }).toBe(`${followers.slice(0, version + 1).join("\n")}\n`);
  }
});

test("a rollout, a blocking query, tokens and variables survive the death of the leader", async () => {
  const [leader, follower] = await roles();
  const group = {
    Constraints: [{ LTarget: "${node.unique.name}", Operand: "=", RTarget: "client" }],
    Update: { MaxParallel: 1, MinHealthyTime: 3e8, HealthCheck: "task_states" },
  };
  // The task starts only if the new leader can sign its identity and decrypt its variable.
  const template = {
    DestPath: "local/value",
    EmbeddedTmpl: '{{ with nomadVar "nomad/jobs/web" }}{{ .value }}{{ end }}',
  };
  const task = { Identity: { Env: true }, Templates: [template] };
  const submit = (version: number) =>
    region.call(follower, "/v1/jobs", scriptJob("web", `echo ${version}; ${IDLE}`, { count: 2, group, task }));
  await put(leader, "nomad/jobs/web", "secret");
  await submit(0);
  await running("web", 2, follower);
  const { SecretID } = await region.call<{ SecretID: string }>(leader, "/v1/acl/token", { Type: "management" });
  const index = (await region.send(follower, "/v1/var/fresh")).headers.get("x-nomad-index");
  const blocked = get(follower, `fresh?index=${index}`);
  await underWrites("kill", async () => {
    await submit(1);
    await region.agent(leader).kill();
    await put(follower, "fresh", "held until there is a leader");
    expect(await blocked).toBe("held until there is a leader");
    expect(await get(follower, "nomad/jobs/web", SecretID)).toBe("secret");
    const deployment = () => region.call(follower, "/v1/job/web/deployment");
    await expect
      .poll(deployment, { timeout: 60_000, interval: 200 })
      .toMatchObject({ JobVersion: 1, Status: "successful" });
    await region.server(leader).start();
  });
  expect(await allocations("web", leader)).toHaveLength(4);
});

test("a leader that was paused gives no stale answer", async () => {
  const [leader, follower] = await roles();
  await put(leader, "paused", "old");
  region.agent(leader).signal("SIGSTOP");
  await until("another server leads", () => put(follower, "paused", "new").catch(() => false));
  const reads = Promise.all([get(leader, "paused"), get(leader, "paused?consistent&stale")]);
  // This round trip gives the two requests time to reach the socket of the paused process.
  await get(follower, "paused");
  region.agent(leader).signal("SIGCONT");
  expect(await reads).toEqual(["new", "new"]);
});

test("a rolling restart loses no write, and each server recovers its deleted wrapping key", async () => {
  await underWrites("roll", async () => {
    for (const name of SERVERS) {
      const keystore = join(region.folder, name, "server/keystore");
      const keys = readdirSync(keystore);
      expect(await region.agent(name).stop()).toBe(0);
      rmSync(keystore, { recursive: true });
      await region.server(name).start();
      await expect.poll(() => readdirSync(keystore), { timeout: 30_000 }).toEqual(keys);
    }
  });
  for (const name of SERVERS) expect(await get(name, "nomad/jobs/web?stale")).toBe("secret");
});

test("no node was marked as down, and no task was stopped or started again", async () => {
  const now = await allocations("steady", "server-1");
  expect(now.map(({ ID }) => ID).toSorted()).toEqual(steady.map(({ ID }) => ID).toSorted());
  for (const alloc of now) {
    const log = () => region.send("server-2", `/v1/client/fs/logs/${alloc.ID}?task=main&type=stdout&plain=true`);
    await expect.poll(async () => (await log()).text(), { timeout: 30_000 }).toBe("started\n");
    expect(eventLines(alloc).join()).not.toMatch(/Kill|Restart|Terminated/);
    expect(await (await region.send("server-1", `/v1/node/${alloc.NodeID}`)).text()).not.toContain("heartbeat missed");
  }
});
