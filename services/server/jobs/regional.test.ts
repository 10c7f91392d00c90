import { expect, test } from "vitest";
import { AclPolicy, StoredAclToken } from "#core/model";
import type { JobWish } from "#core/rollout";
import { empty } from "#core/schema";
import { RegionalJobs } from "#server/jobs";
import { ManualTime } from "#test/clients";
import { RegionsWorld } from "#test/rollouts";

const task = { Name: "web", Driver: "raw_exec", Config: { command: "/bin/true" } };
const job = { ID: "web", Multiregion: { Regions: [{ Name: "us" }] }, TaskGroups: [{ Name: "web", Tasks: [task] }] };

test("a region checks a caller from another region against its own tokens and policies", async () => {
  const { store, services } = new RegionsWorld(["us"]).region("us");
  const ports = { region: "us", store: () => store, jobs: services.jobs, clock: new ManualTime() };
  const regional = new RegionalJobs({ ...ports, hasAccessControl: true });
  store.policies.put(
    empty(AclPolicy, { name: "run", rules: 'namespace "default" { capabilities = ["register-job"] }' }),
  );
  for (const [name, global, policies] of [
    ["runner", true, ["run"]],
    ["idle", true, []],
    ["local", false, ["run"]],
  ] as const)
    store.tokens.put(empty(StoredAclToken, { accessorId: name, secretHash: name, type: "client", global, policies }));
  const outcome = async (secretHash: string, more: Partial<JobWish> = {}): Promise<string> => {
    const flags = { preserveCounts: false, preserveResources: false, policyOverride: false, evalPriority: 0 };
    const credential = { kind: "global", secretHash } as const;
    const wish = { namespace: "default", jobId: "web", job: JSON.stringify(job), submission: null, credential };
    const vetted = await regional.vetForeign({ ...wish, ...flags, operation: "register", ...more });
    return vetted.ok ? "accepted" : vetted.failure.code;
  };
  expect(await outcome("runner")).toBe("accepted");
  expect(await outcome("idle")).toBe("denied");
  expect(await outcome("local")).toBe("unauthenticated");
  expect(await outcome("runner", { credential: { kind: "unchecked", secretHash: "runner" } })).toBe("denied");
  expect(await outcome("runner", { policyOverride: true })).toBe("denied");
  expect(await outcome("runner", { operation: "revert" })).toBe("denied");
  expect(await outcome("runner", { operation: "purge", job: "" })).toBe("denied");
});

test("a region warns if its count in the multiregion block applies to no group", async () => {
  const { store, services } = new RegionsWorld(["us"]).region("us");
  const ports = { region: "us", store: () => store, jobs: services.jobs, clock: new ManualTime() };
  const regional = new RegionalJobs({ ...ports, hasAccessControl: false });
  const warnings = async (count: number | null): Promise<unknown> => {
    const groups = [{ Name: "web", Count: count, Tasks: [task] }];
    const text = JSON.stringify({ ...job, Multiregion: { Regions: [{ Name: "us", Count: 6 }] }, TaskGroups: groups });
    const flags = { preserveCounts: false, preserveResources: false, policyOverride: false, evalPriority: 0 };
    const credential = { kind: "unchecked", secretHash: "" } as const;
    const wish = { namespace: "default", jobId: "web", job: text, submission: null, credential };
    const vetted = await regional.vetForeign({ ...wish, ...flags, operation: "register" });
    return vetted.ok ? vetted.value.warnings : vetted.failure;
  };
  expect(await warnings(null)).toEqual(['The count of region "us" has no effect, because no group has count = 0']);
  expect(await warnings(0)).toEqual([]);
  expect(await warnings(6)).toEqual([]);
});
