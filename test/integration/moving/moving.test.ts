import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type AllocRow, buildGoProgram, type CommandResult, drover, hasGo, scriptJob, until } from "#test/support";
import { Cluster, Gate } from "./two-clusters.ts";

const PASSWORD = "sesame-4711";
const SLEEP = "exec sleep 600";
const Update = { MinHealthyTime: 100e6 };
const leapDay = { Periodic: { Specs: ["0 0 29 2 *"], SpecType: "cron" } };
const capability = { AccessMode: "single-node-writer", AttachmentMode: "file-system" };
const [old, fresh, gate] = [new Cluster(), new Cluster(), new Gate()];
let folder: string;

interface JobRow {
  readonly ID: string;
  readonly ParentID: string;
  readonly Stop: boolean;
}

/** Runs the command in the new cluster, and checks that it prints no secret. */
async function move(direction: "-from" | "-to", ...options: string[]): Promise<CommandResult> {
  const args = ["import", direction, gate.address, ...gate.options, "-other-token", old.secret, ...options];
  const result = await drover(args, folder, fresh.agent.address, fresh.secret);
  for (const secret of [PASSWORD, old.secret, fresh.secret]) expect(result.out).not.toContain(secret);
  return result;
}

function register(cluster: Cluster, id: string, script: string, more: Parameters<typeof scriptJob>[2] = {}, own = {}) {
  const { Job } = scriptJob(id, script, more) as { Job: object };
  const Submission = { Source: `job "${id}" {}`, Format: "hcl2", VariableFlags: { id } };
  return cluster.call("/v1/jobs", { Job: { ...Job, Namespace: "shop", ...own }, Submission });
}

async function jobIds(cluster: Cluster, wanted: (job: JobRow) => boolean = () => true): Promise<string[]> {
  const jobs = await cluster.call<JobRow[]>("/v1/jobs?namespace=shop");
  return jobs.filter((job) => job.ParentID === "" && wanted(job)).map(({ ID }) => ID);
}

function awaitAllocation(cluster: Cluster, id: string, status: string): Promise<unknown> {
  return until(`${id} is ${status}`, async () =>
    (await cluster.call<AllocRow[]>(`/v1/job/${id}/allocations?namespace=shop`)).some(
      (each) => each.ClientStatus === status,
    ),
  );
}

/** Reads every object without the fields that each region sets for itself. */
async function contents(cluster: Cluster, ids: readonly string[]): Promise<unknown> {
  const read = (path: string) => cluster.call(`${path}${path.includes("?") ? "&" : "?"}namespace=shop`);
  const [{ ID: volumeId }] = await cluster.call<[{ ID: string }]>("/v1/volumes?type=host&namespace=shop");
  const jobs = [];
  for (const id of ids) {
    const job = await read(`/v1/job/${id}`);
    jobs.push(job, await read(`/v1/job/${id}/submission?version=${String(job["Version"])}`).catch(() => "no source"));
  }
  const paths = [
    "namespace/shop",
    "node/pool/gpu",
    "acl/policy/reader",
    "acl/role/name/auditor",
    "var/nomad/jobs/web-0",
  ];
  const others = await Promise.all(
    [...paths, "volume/csi/disk", `volume/host/${volumeId}`].map((path) => read(`/v1/${path}`)),
  );
  const local =
    /Index$|^(Create|Modify|Submit)Time$|^(ID|Hash|NodeID|Region|Version|Stable|Status|State|Stop|Allocations)$/;
  return JSON.parse(JSON.stringify([jobs, others], (name, value) => (local.test(name) ? undefined : value)));
}

async function fillRules(): Promise<void> {
  await old.call("/v1/node/pools", { Name: "gpu", Meta: { team: "vision" } });
  await old.call("/v1/namespace", { Name: "shop", Description: "sells things" });
  await old.call("/v1/acl/policy/reader", { Name: "reader", Rules: 'namespace "shop" { policy = "read" }' });
  await old.call("/v1/acl/role", { Name: "auditor", Policies: [{ Name: "reader" }] });
  await old.call("/v1/var/nomad/jobs/web-0?namespace=shop", { Items: { password: PASSWORD } });
  await old.call("/v1/var/leader?namespace=shop&lock-acquire", { Items: { who: "me" }, Lock: { TTL: "1h" } });
}

async function fillVolumes(): Promise<void> {
  const [HostPath, provider] = [join(folder, "data"), join(folder, "provider")];
  for (const path of [HostPath, provider]) mkdirSync(path);
  const common = { Namespace: "shop", RequestedCapabilities: [capability] };
  await old.call("/v1/volume/host/register", {
    Volume: { ...common, Name: "data", HostPath, NodeID: (await old.node())?.ID },
  });
  writeFileSync(join(provider, "state.json"), JSON.stringify({ Volumes: { "disk-1": { Size: 1 << 23 } } }));
  const Config = { command: await buildGoProgram("test/plugins/csi"), args: ["-root", provider, "-node", "machine"] };
  const task = { Config, CSIPluginConfig: { ID: "loop", Type: "monolith" }, Resources: { CPU: 20, MemoryMB: 128 } };
  await register(old, "plugin", "", { group: { Update }, task });
  await until("the plugin is healthy", async () =>
    JSON.stringify(await old.call("/v1/plugins?type=csi")).includes('"NodesHealthy":1'),
  );
  await old.call("/v1/volume/csi/disk?namespace=shop", {
    Volumes: [{ ...common, ID: "disk", PluginID: "loop", ExternalID: "disk-1" }],
  });
}

async function fillJobs(): Promise<void> {
  // Only a few services have tasks, which keeps the test cheap.
  for (let at = 0; at < 42; at++)
    await register(
      old,
      `web-${at}`,
      SLEEP,
      { count: at < 2 ? 1 : 0, group: { Update } },
      at === 41 ? { NodePool: "gpu" } : {},
    );
  await register(old, "scaled", SLEEP, { count: 0, group: { Scaling: { Min: 0, Max: 3 } } });
  await register(old, "logs", SLEEP, { type: "system", group: { Update } });
  await register(old, "retired", SLEEP, { count: 0 }, { Stop: true });
  for (const id of ["nightly", "weekly"]) await register(old, id, "true", { type: "batch" }, leapDay);
  await register(old, "mail", "true", { type: "batch" }, { ParameterizedJob: {} });
  await old.call("/v1/job/mail/dispatch?namespace=shop", {});
  await register(old, "once", "true", { type: "batch" });
  // The database takes a while to stop, so an overlap of two instances would show in its journal.
  const journal = join(folder, "data/journal");
  const script = `trap 'sleep 0.5; echo stop >> ${journal}; exit' INT TERM; echo start >> ${journal}; sleep 600 & wait`;
  const Volumes = { data: { Name: "data", Type: "host", Source: "data", ...capability } };
  await register(old, "database", script, { group: { Update, Volumes }, task: { KillTimeout: 30e9 } });
  await awaitAllocation(old, "once", "complete");
  await awaitAllocation(old, "database", "running");
}

// Each test continues with the clusters as the previous test has left them.
describe.skipIf(!hasGo())("a move between two clusters", () => {
  let ids: string[];
  let original: unknown;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "drover-moving-"));
    await Promise.all([old.start(folder, "old"), fresh.start(folder, "new"), gate.open(folder, old)]);
    await fillRules();
    await fillVolumes();
    await fillJobs();
    ids = await jobIds(old, ({ ID }) => ID !== "once");
    original = await contents(old, ids);
  });

  afterAll(async () => {
    gate.close();
    await Promise.all([old.agent.stop(), fresh.agent.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });

  test("shows a plan, and changes nothing without consent", async () => {
    const { code, out } = await move("-from", "-except", "job:shop/web-*");
    expect(out).toMatch(/create +pool:gpu\ncreate +namespace:shop\ncreate +policy:reader\ncreate +role:auditor\n/);
    expect(out).toMatch(/skip +variable:shop\/leader\n +It is a lock/);
    expect(out).toMatch(/skip +job:shop\/once\n +This batch job has finished/);
    expect(out).toContain("from the region old to new");
    expect(out).toContain("Nothing was changed");
    expect(code).toBe(1);
    expect(await fresh.call("/v1/namespaces")).toHaveLength(1);
  });

  test("refuses an exception that matches nothing", async () => {
    const { out } = await move("-from", "-except", "job:database", "-only", "pool:*");
    expect(out).toContain("nothing in the source matches -except job:database");
  });

  test("notices a token that sees only part of the source", async () => {
    const { SecretID } = await old.call<{ SecretID: string }>("/v1/acl/token", {
      Type: "client",
      Policies: ["reader"],
    });
    expect((await move("-from", "-other-token", SecretID, "-y")).out).toContain("is not a management token");
    const { out } = await move("-from", "-other-token", SecretID, "-partial", "-plan", "-only", "namespace:*");
    expect(out).toMatch(/may see only part of it. It may not list: .*nodes/);
    gate.tokens.delete(SecretID);
  });

  test("copies 50 jobs and every other kind, and keeps exclusive jobs stopped", async () => {
    expect(await move("-from", "-y")).toMatchObject({ code: 0 });
    expect(ids).toHaveLength(50);
    expect(await fresh.call<JobRow[]>("/v1/jobs?namespace=*")).toHaveLength(50);
    expect(await contents(fresh, ids)).toEqual(original);
    expect(await fresh.call("/v1/job/web-0?namespace=shop")).toMatchObject({ Region: "new" });
    expect(await jobIds(fresh, ({ Stop }) => Stop)).toEqual(["database", "nightly", "retired", "weekly"]);
    expect(await jobIds(old, ({ Stop }) => Stop)).toEqual(["retired"]);
    expect((await move("-from", "-y")).out).toContain("There is nothing to do");
  });

  test("does not stop a job in the source if it fails in the target", async () => {
    const group = { Update: { MinHealthyTime: 1e9, HealthyDeadline: 2e9, ProgressDeadline: 3e9 } };
    await register(old, "picky", `[ "$NOMAD_REGION" = old ] && ${SLEEP}`, { group });
    const { code, out } = await move(
      "-from",
      "-y",
      "-stop-source",
      "-only",
      "job:shop/picky",
      "-only",
      "job:shop/web-0",
    );
    expect(out).toMatch(
      /failed +job:shop\/picky: it is not healthy in the target: its deployment has the status failed/,
    );
    expect(code).toBe(1);
    expect(await jobIds(old, ({ Stop }) => Stop)).toEqual(["retired"]);
    for (const cluster of [old, fresh])
      await cluster.call("/v1/job/picky?namespace=shop&purge=true", undefined, "DELETE");
  });

  test("does not begin a handover while the target has no room", async () => {
    const path = `/v1/node/${(await fresh.node())?.ID}/eligibility`;
    await fresh.call(path, { Eligibility: "ineligible" });
    const { out } = await move("-from", "-y", "-stop-source", "-only", "job:shop/database", "-timeout", "1ms");
    await fresh.call(path, { Eligibility: "eligible" });
    expect(out).toContain("the target has no room for it");
    expect(await jobIds(old, ({ Stop }) => Stop)).toEqual(["retired"]);
  });

  test("does not start a job that somebody has started again in the source", async () => {
    gate.intercept = async (request) => {
      if (request.startsWith("GET /v1/job/nightly/allocations"))
        await register(old, "nightly", "true", { type: "batch" }, leapDay);
      return false;
    };
    const { out } = await move("-from", "-y", "-stop-source", "-only", "job:shop/nightly");
    gate.intercept = () => false;
    expect(out).toContain("started it again in the source, so it was not started in the target\n");
    expect(await jobIds(fresh, ({ Stop }) => Stop)).toContain("nightly");
  });

  test("hands the jobs over", async () => {
    expect(await move("-from", "-y", "-stop-source", "-parallel", "4")).toMatchObject({ code: 0 });
    expect(await jobIds(old, ({ Stop }) => !Stop)).toEqual(["logs", "once", "plugin"]);
    expect(await jobIds(fresh, ({ Stop }) => Stop)).toEqual(["retired"]);
    expect(await fresh.call("/v1/vars?namespace=shop")).toHaveLength(1);
  });

  test("overwrites only on request, and does not print what the target has written meanwhile", async () => {
    const path = "/v1/var/nomad/jobs/web-0?namespace=shop";
    await old.call(path, { Items: { password: "outdated" } });
    const only = ["-y", "-only", "variable:*"];
    expect(await move("-to", ...only)).toMatchObject({
      code: 2,
      out: expect.stringContaining("differs in Items.password"),
    });
    gate.intercept = async (request) =>
      request.startsWith("PUT /v1/var/") && !(await old.call(path, { Items: { other: PASSWORD } }));
    expect((await move("-to", ...only, "-overwrite", "*")).out).toContain("has changed in the target");
  });

  test("moves everything back, and continues an interrupted handover", async () => {
    await old.call("/v1/job/web-1?namespace=shop&purge=true", undefined, "DELETE");
    const options = ["-y", "-stop-source", "-parallel", "4", "-overwrite", "variable:*"];
    gate.intercept = (request, body) => request.startsWith("PUT /v1/jobs") && body.includes('"ID":"database"');
    expect(await move("-to", ...options, "-only", "job:shop/database")).toMatchObject({
      code: 1,
      out: expect.stringContaining("may now be stopped in both regions"),
    });
    for (const cluster of [old, fresh]) expect(await jobIds(cluster, ({ Stop }) => Stop)).toContain("database");
    gate.intercept = () => false;
    expect(await move("-to", ...options)).toMatchObject({ code: 0 });
    expect(await contents(old, ids)).toEqual(original);
    expect(await jobIds(old, ({ Stop }) => Stop)).toEqual(["retired"]);
    expect(await jobIds(fresh, ({ Stop }) => !Stop)).toEqual(["logs", "plugin"]);
    expect(readFileSync(join(folder, "data/journal"), "utf8")).toBe("start\nstop\nstart\nstop\nstart\n");
    expect([...gate.tokens]).toEqual([old.secret]);
  });

  test("refuses to move a region to itself", async () => {
    const { out } = await move(
      "-from",
      "-y",
      "-stop-source",
      "-address",
      old.agent.address,
      "-token",
      old.secret,
      "-only",
      "job:shop/web-0",
    );
    expect(out).toContain("the source and the target are the same region");
  });
});
