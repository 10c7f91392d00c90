import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, type AllocRow, drover, scriptJob, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-quotas-"));
let agent: AgentProcess;

beforeAll(async () => {
  agent = await AgentProcess.start(["-dev"], folder);
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function command(line: string, file?: string): Promise<string> {
  const words = line.split(" ");
  if (file !== undefined) writeFileSync(join(folder, words.at(-1) ?? ""), file);
  return (await drover(words, folder, agent.address)).out;
}

async function put(path: string, body: object): Promise<string> {
  const answer = await fetch(agent.address + path, { method: "PUT", body: JSON.stringify(body) });
  return `${answer.status} ${await answer.text()}`;
}

async function limit(name: string, amounts: object): Promise<void> {
  expect(await put("/v1/quota", { Name: name, Limits: [{ Region: "global", RegionLimit: amounts }] })).toBe("200 ");
  expect(await put("/v1/namespace", { Name: name, Quota: name })).toBe("200 ");
}

const QUOTA = `name = "shop"
limit { region = "global" region_limit {
  memory = 40  storage { variables = 2 host_volumes = "1 GiB" }
  device "nvidia/gpu" { count = 1 }  node_pool "default" { cpu = 500 }
} }`;

test.concurrent("the commands show how a quota holds a job back", async () => {
  expect(await command("quota apply quota.hcl", QUOTA)).toBe('Successfully applied quota specification "shop"!\n');
  await command("namespace apply shop.hcl", 'name = "shop" quota = "shop" meta { owner = "ada" }');
  const reason = "memory exhausted (48 needed > 40 limit)";
  const plan = await command(
    "job plan -namespace shop -json web.json",
    JSON.stringify(scriptJob("web", "sleep 600", { type: "batch", count: 3 })),
  );
  expect(plan).toContain(`(failed to place 1 allocation):\n    * Quota limit hit "${reason}"`);
  expect(plan).toMatch(/memory +0 +32 +40\n/);
  const started = await command("job run -namespace shop -json web.json");
  expect(started).toContain(reason);
  expect(started).not.toContain("eligible");
  expect(await command("job why -namespace shop web")).toContain(
    `Quota "shop" holds back task group "work": ${reason}.`,
  );
  expect(await command("job status -namespace shop web")).toContain(reason);
  const status = await command("quota status sh");
  expect(status).toMatch(/global +40 \/ inf +0 \/ inf +32 \/ 40 +32 \/ inf +0 \/ 2 +0 \/ 1024\n/);
  expect(status).toMatch(/default +40 \/ 500.*nvidia\/gpu +0 \/ 1.*Namespaces/s);
  expect(await command("quota delete shop")).toContain("is still used by a namespace");
  await command("namespace apply -quota= shop");
  expect(await agent.call("/v1/namespace/shop")).toMatchObject({ Quota: "", Meta: { owner: "ada" } });
  await until(
    "the third allocation",
    async () => (await agent.call<AllocRow[]>("/v1/allocations?namespace=shop")).length === 3,
  );
  expect(await command("quota delete shop")).toContain("Successfully deleted");
});

test.concurrent("the example from `quota init` can be applied", async () => {
  await command("quota init -json");
  await command("quota apply -json spec.json");
  expect(await command("quota list")).toContain("default-quota");
  expect(JSON.parse(await command("quota inspect default-quota"))).toMatchObject({
    Spec: { Limits: [{ RegionLimit: { CPU: 2500, Storage: { HostVolumesMB: 102_400 } } }] },
    Usages: { global: { Name: "default-quota" } },
  });
});

test.concurrent("dispatched jobs run one after another if the quota has room for only one", async () => {
  await limit("queue", { CPU: 20 });
  const lock = join(folder, "lock");
  const { Job } = scriptJob("work", `mkdir ${lock} && sleep 0.2 && rmdir ${lock}`, { type: "batch" }) as {
    Job: object;
  };
  await agent.call("/v1/jobs?namespace=queue", { Job: { ...Job, ParameterizedJob: {} } });
  await Promise.all([1, 2, 3].map(() => agent.call("/v1/job/work/dispatch?namespace=queue", {})));
  const statuses = async () =>
    (await agent.call<AllocRow[]>("/v1/allocations?namespace=queue")).map((row) => row.ClientStatus);
  await until(
    "three ends",
    async () => (await statuses()).filter((status) => /complete|failed/.test(status)).length >= 3,
  );
  expect(await statuses()).toEqual(["complete", "complete", "complete"]);
});

test.concurrent("concurrent variable writes respect the quota, and shrinking works above the limit", async () => {
  await limit("vars", { Storage: { VariablesMB: 1 } });
  const write = (path: number, length: number) =>
    put(`/v1/var/${path}?namespace=vars`, { Items: { key: "x".repeat(length) } });
  const answers = await Promise.all(Array.from({ length: 20 }, (_, path) => write(path, 60_000)));
  expect(answers.filter((answer) => answer.startsWith('400 quota "vars" exceeded: variables'))).toHaveLength(3);
  await agent.call(`/v1/var/${answers.findIndex((answer) => answer.startsWith("200"))}?namespace=vars`, {
    Items: { a: "b" },
  });
  expect(await write(20, 60_000)).toMatch(/^200/);
  await limit("vars", { Storage: { VariablesMB: -1 } });
  expect(await write(20, 10)).toMatch(/^200/);
  expect(await write(20, 11)).toMatch(/^400/);
});

test.concurrent("volumes count against the quota when they are created and when they grow", async () => {
  await limit("disks", { NodePools: [{ NodePool: "default", Storage: { HostVolumesMB: 10 } }] });
  const create = (Name: string, sizeMib: number, ID = "") =>
    put("/v1/volume/host/create?namespace=disks", {
      Volume: { ID, Name, RequestedCapacityMaxBytes: sizeMib * 2 ** 20 },
    });
  expect(await create("a", 0)).toContain("must state its size");
  for (const name of ["a", "b"]) expect(await create(name, 4)).toMatch(/^200/);
  expect(await create("c", 4)).toContain("host volumes in node pool default exhausted (12 MiB needed > 10 limit)");
  const volumes = await agent.call<{ ID: string; Name: string }[]>("/v1/volumes?type=host&namespace=disks");
  const grown = await Promise.all(volumes.map(({ ID, Name }) => create(Name, 6, ID)));
  expect(grown.map((answer) => answer.slice(0, 3)).toSorted()).toEqual(["200", "400"]);
  await fetch(`${agent.address}/v1/volume/host/${volumes[0]?.ID}?namespace=disks`, { method: "DELETE" });
  expect(await create("c", 4)).toMatch(/^200/);
});

test.concurrent("the node pool limits of a namespace apply to jobs of any size, reverts and volumes", async () => {
  const job = (id: string, more: object) => ({
    Job: { ...(scriptJob(id, "true", { count: 0 }) as { Job: object }).Job, Namespace: "pooled", ...more },
  });
  await put("/v1/node/pools", { Name: "own" });
  await put("/v1/namespace", { Name: "pooled" });
  await agent.call("/v1/jobs", job("web", {}));
  await command("namespace apply pooled.hcl", 'name = "pooled" node_pool_config { default = "own" allowed = [] }');
  const refusal = /used node pool \\?"default\\?" is not allowed/;
  for (const Meta of [{}, { padding: "x".repeat(60_000) }]) {
    await agent.call("/v1/jobs", job("web", { Meta }));
    expect(await agent.call("/v1/job/web?namespace=pooled")).toMatchObject({ NodePool: "own" });
    for (const path of ["/v1/jobs", "/v1/validate/job"])
      expect(await put(path, job("web", { Meta, NodePool: "default" }))).toMatch(refusal);
  }
  expect(await put("/v1/job/web/revert?namespace=pooled", { JobID: "web", JobVersion: 0 })).toMatch(refusal);
  expect(await put("/v1/volume/host/create?namespace=pooled", { Volume: { Name: "data" } })).toContain(
    "1 nodes filtered by node pool governance",
  );
});
