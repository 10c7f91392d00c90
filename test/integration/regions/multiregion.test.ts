import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { checkout, type FederatedRegion, Federation, until } from "#test/support";

const TIMEOUT_MS = 180_000;
const example = join(checkout, "examples/multiregion.drover.hcl");
const names = ["eu", "us", "ap"];

interface StoredJob {
  readonly Region: string;
  readonly Version: number;
  readonly Stop: boolean;
  readonly Meta: { readonly city: string };
  readonly TaskGroups: readonly { readonly Count: number }[];
}

let federation: Federation;
let [eu, us, ap] = [] as unknown as [FederatedRegion, FederatedRegion, FederatedRegion];

beforeAll(async () => {
  federation = await Federation.start({ regions: names, hasAccessControl: true });
  [eu, us, ap] = [federation.region("eu"), federation.region("us"), federation.region("ap")];
}, TIMEOUT_MS);

afterAll(() => federation?.stop(), TIMEOUT_MS);

const jobs = () => Promise.all(federation.regions.map((region) => region.call<StoredJob>("/v1/job/greeter")));
const newest = (region: FederatedRegion) => region.call<{ ID: string; Status: string }>("/v1/job/greeter/deployment");
const values = async () => (await jobs()).map(({ Meta, TaskGroups }) => `${TaskGroups[0]?.Count} ${Meta.city}`);

async function succeeds(region: FederatedRegion, command: string, ...args: string[]): Promise<string> {
  const { code, out } = await region.run(command, ...args);
  expect(code, out).toBe(0);
  return out;
}

test("a planned job is deployed in all regions, each with its own values", { timeout: TIMEOUT_MS }, async () => {
  const plan = await us.run("job plan", example);
  expect(plan.out).toMatch(/Region: "eu"\n\+ Job: "greeter".*\(2 create\).*Region: "us".*Region: "ap"/s);
  expect(plan.out).toContain("job run -check-index eu=0,us=0,ap=0 ");
  const out = await succeeds(us, "job run", "-check-index", "eu=0,us=0,ap=0", example);
  expect(out).toMatch(/\nap +\w{8} +pending +N\/A +Deployment is pending, waiting for peer region\n/);
  expect(await values()).toEqual(["2 Lisbon", "1 somewhere", "1 somewhere"]);
  expect(await jobs()).toMatchObject(names.map(() => ({ Region: "global", Version: 0 })));
  expect(await ap.call("/v1/job/greeter/deployments")).toMatchObject([{ JobVersion: 0, IsMultiregion: true }]);
  expect(await succeeds(ap, "job status", "greeter")).toMatch(
    /Multiregion Deployment\nRegion +ID +Status.*\neu +\w{8} +successful +2\/2/,
  );
  const logs = await succeeds(ap, "job logs", "greeter");
  expect(logs.match(/^(\w+)(?= .* hello from \w+ in \1$)/gm)).toEqual(["eu", "eu", "us", "ap"]);
  const stale = await us.run("job run", "-check-index", "eu=0,us=0,ap=0", example);
  expect(stale).toMatchObject({ code: 1, out: expect.stringContaining('job already exists in region "eu"') });
});

test("job validate warns of a region that is not known", async () => {
  expect(await succeeds(us, "job validate", example)).not.toContain("Warnings");
  writeFileSync(join(us.folder, "typo.hcl"), readFileSync(example, "utf8").replace('region "ap"', 'region "pa"'));
  expect(await succeeds(us, "job validate", "typo.hcl")).toMatch(/Region "pa" is not known.* are ap, eu, us\n/);
});

test("a local token cannot change other regions", { timeout: TIMEOUT_MS }, async () => {
  const { SecretID: token } = await eu.call<{ SecretID: string }>("/v1/acl/token", { Type: "management" });
  const [Job] = await jobs();
  const answers = [
    await eu.send("/v1/jobs?region=global", { Job: { ...Job, Priority: 60 } }, { token }),
    await eu.send("/v1/jobs", { Job: { ...Job, Multiregion: null } }, { token }),
    await eu.send("/v1/job/greeter?global=true", undefined, { method: "DELETE", token }),
  ];
  for (const answer of answers) expect(answer.headers.get("x-drover-hint")).toContain("use a global token");
  expect(await jobs()).toMatchObject(names.map(() => ({ Version: 0, Stop: false })));
});

test("a region that is cut off shows its last state, and continues later", { timeout: TIMEOUT_MS }, async () => {
  await succeeds(eu, "job run", "-detach", "-var", "greeting=hi", example);
  await until("eu begins", async () => (await newest(eu)).Status !== "pending");
  await federation.cut("ap");
  await until("us is complete", async () => (await newest(us)).Status === "blocked");
  const { ID } = await newest(us);
  expect(await succeeds(us, "deployment status", ID)).toMatch(/\nap +\w{8} +pending \(last known\).*does not answer/);
  await succeeds(us, "deployment unblock", ID);
  await federation.heal("ap");
  await succeeds(us, "deployment status", "-monitor", ID);
  expect(await jobs()).toMatchObject(names.map(() => ({ Version: 1 })));
});

test("revert, stop and start keep the values of each region", { timeout: TIMEOUT_MS }, async () => {
  await succeeds(eu, "job revert", "greeter", "0");
  await us.call("/v1/job/greeter/scale", { Count: 2, Target: { Group: "web" } });
  await succeeds(ap, "job stop", "-global", "-detach", "greeter");
  await until("all regions stop", async () => (await jobs()).every(({ Stop }) => Stop));
  await until("the allocations in us have ended, and `job why` suggests a start there", async () =>
    (await succeeds(eu, "job why", "-region", "us", "greeter")).includes("`drover job start -region us greeter`"),
  );
  await succeeds(eu, "job start", "greeter");
  expect((await eu.run("job start", "-region", "us", "greeter")).out).toContain("job status -region us greeter`");
  expect(await values()).toEqual(["2 Lisbon", "2 somewhere", "1 somewhere"]);
});

test("a failure in one region ends the rollout in all, and the command says so", { timeout: TIMEOUT_MS }, async () => {
  writeFileSync(join(us.folder, "slow.hcl"), readFileSync(example, "utf8").replace('"1s"', '"4m"'));
  await succeeds(us, "job run", "-detach", "-var", "greeting=slow", "slow.hcl");
  const { ID } = await newest(us);
  await us.call(`/v1/deployment/fail/${ID}`, {});
  const { code, out } = await us.run("deployment status", "-monitor", ID);
  expect(code).toBe(1);
  expect(out).toMatch(/\nap +\w{8} +failed +N\/A +Failed because of an error in peer region\n/);
  expect(out).toContain("The rollout has ended in region us: Deployment marked as failed");
});

test("without its multiregion block, a job stops in the other regions", { timeout: TIMEOUT_MS }, async () => {
  const plain = readFileSync(example, "utf8").replace(/ {2}multiregion \{.*?\n {2}\}\n/s, "");
  writeFileSync(join(us.folder, "plain.hcl"), plain);
  const plan = await us.run("job plan", "-region", "us", "plain.hcl");
  expect(plan.out).toContain('no longer lists region "eu", and will be stopped');
  expect(plan.out).toMatch(/job run -check-index \d+ -region="us" plain.hcl/);
  await succeeds(us, "job run", "plain.hcl");
  expect((await jobs()).map(({ Stop, Region }) => `${Region} ${Stop}`)).toEqual([
    "global true",
    "us false",
    "global true",
  ]);
});

test("job run notices that a batch job fails in another region", { timeout: TIMEOUT_MS }, async () => {
  const job = `job "once" {
  type = "batch"
  multiregion {
    region "eu" {}
    region "us" {}
  }
  group "work" {
    restart { attempts = 0 }
    task "main" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "test $NOMAD_REGION = eu"]
      }
    }
  }
}`;
  writeFileSync(join(eu.folder, "once.hcl"), job);
  const { code, out } = await eu.run("job run", "once.hcl");
  expect(out).toMatch(/Monitoring region "eu".*"complete".*Monitoring region "us".*1 of 1 allocation failed/s);
  expect(out).toContain("alloc logs -region us -stderr");
  expect(code).toBe(1);
});
