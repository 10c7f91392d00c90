import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { drover, GovernedServer } from "#test/support";

const server = new GovernedServer();
const refused = { status: 400, text: expect.stringContaining('rule "r": Not like this.') as string };
const accepted = { status: 200 };

const JOB_FILE = `job "web" {
  namespace = "files"
  group "web" {
    task "app" {
      driver = "docker"
      config {
        image = "evil.example/web"
      }
    }
  }
}
`;

function job(Count = 1, more = {}): { Job: object } {
  const Tasks = [{ Name: "t", Driver: "exec", Config: { command: "/bin/true" } }];
  return { Job: { ID: "j", Type: "batch", TaskGroups: ["a", "b"].map((Name) => ({ Name, Count, Tasks })), ...more } };
}

/** Gives a test its own namespace. `demand` creates or replaces a policy of the same name for that namespace. */
async function team(Name: string) {
  await server.put("/v1/namespace", { Name });
  return {
    put: (path: string, body: object, secret?: string) =>
      server.send("PUT", `${path}${path.includes("?") ? "&" : "?"}namespace=${Name}`, body, secret),
    demand: (condition: string, EnforcementLevel = "hard-mandatory") =>
      server.put(`/v1/admission/policy/${Name}`, {
        EnforcementLevel,
        Namespaces: [`${Name}*`],
        Policy: `rule "r" { require = "${condition}" message = "Not like this." }`,
      }),
  };
}

beforeAll(() => server.start("server { raft_snapshot_threshold = 8 }"));
afterAll(() => server.remove());

describe.concurrent("admission policies", () => {
  test("can be tested, applied and overridden with commands whose messages point into the job file", async () => {
    await team("files");
    writeFileSync(join(server.folder, "web.hcl"), JOB_FILE);
    await drover(["policy", "init", "p.hcl"], server.folder);
    const message =
      'rule "our-registry", group "web", task "app", config.image: Images must come from registry.example.com.';
    expect(await drover(["policy", "test", "p.hcl", "web.hcl"], server.folder)).toEqual({
      code: 2,
      out: `web.hcl:7:17: ${message}\n`,
    });
    await server.command("policy", "apply", "files", "-level", "soft-mandatory", "-namespaces", "files", "p.hcl");
    const [run, overridden, list, read] = await Promise.all([
      server.command("job", "run", "-detach", "web.hcl"),
      server.command("job", "run", "-detach", "-policy-override", "web.hcl"),
      server.command("policy", "list"),
      server.command("policy", "read", "-raw", "files"),
    ]);
    expect([run.code, overridden.code]).toEqual([1, 0]);
    for (const { out } of [run, overridden])
      expect(out).toContain(`web.hcl:7:17: soft-mandatory policy "files", ${message}`);
    expect(list.out).toMatch(/files +soft-mandatory +files/);
    expect(read.out).toBe(readFileSync(join(server.folder, "p.hcl"), "utf8"));
    await server.command("policy", "delete", "files");
    expect(await server.send("GET", "/v1/admission/policy/files")).toMatchObject({ status: 404 });
  });

  test("check every request that changes a job, except a request to stop it", async () => {
    const { put, demand } = await team("paths");
    for (const count of [5, 6]) await put("/v1/jobs", job(count));
    await demand("job.TaskGroups.all(g, g.Count < 3)");
    for (const sent of [job(3), job(3, { Meta: { large: "x".repeat(60_000) } })]) {
      for (const path of ["/v1/jobs", "/v1/job/j", "/v1/job/j/plan"]) expect(await put(path, sent)).toEqual(refused);
      expect((await put("/v1/validate/job", sent)).text).toContain("Not like this.");
    }
    expect(await put("/v1/jobs", { ...job(1), PreserveCounts: true })).toEqual(refused);
    expect(await server.send("DELETE", "/v1/job/j?namespace=paths")).toMatchObject(accepted);
    expect(await put("/v1/jobs", job(1))).toMatchObject(accepted);
    expect(await put("/v1/job/j/revert", { JobID: "j", JobVersion: 0 })).toEqual(refused);
    expect(await put("/v1/job/j/stable", { JobID: "j", JobVersion: 0, Stable: true })).toEqual(refused);
    expect(await put("/v1/job/j/scale", { Target: { Group: "a" }, Count: 3 })).toEqual(refused);
    expect(await server.send("PUT", "/v1/jobs", job(3, { Namespace: "paths" }))).toEqual(refused);
    expect(await server.send("PUT", "/v1/jobs", job(3))).toMatchObject(accepted);
  });

  test("check the values that a dispatch adds, and also check forced periodic launches", async () => {
    const { put, demand } = await team("launch");
    await demand("job.Priority <= 50 && !('debug' in job.Meta) && size(job.Payload) == 0 && operation != 'launch'");
    await put("/v1/jobs", job(1, { ParameterizedJob: { MetaOptional: ["debug"] } }));
    expect(await put("/v1/job/j/dispatch", {})).toMatchObject(accepted);
    for (const body of [{ Priority: 90 }, { Meta: { debug: "1" } }])
      expect(await put("/v1/job/j/dispatch", body)).toEqual(refused);
    expect(await put("/v1/job/j/dispatch/payload", {})).toEqual(refused);
    await put("/v1/jobs", job(1, { ID: "p", Periodic: { Spec: "@yearly" } }));
    expect(await put("/v1/job/p/periodic/force", {})).toEqual(refused);
  });

  test("cannot be bypassed by two simultaneous changes that together violate them", async () => {
    const { put, demand } = await team("race");
    await demand("job.TaskGroups[0].Count + job.TaskGroups[1].Count <= 5");
    await put("/v1/jobs", job());
    const answers = await Promise.all(
      ["a", "b"].map((Group) => put("/v1/job/j/scale", { Target: { Group }, Count: 4 })),
    );
    expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200, 400]));
  });

  test("CVE-2025-3744: only soft-mandatory ones can be overridden, with the capability in that namespace", async () => {
    const { put, demand } = await team("levels");
    const rules = (overridesIn: string) =>
      `namespace "levels" { policy = "write" } namespace "${overridesIn}" { capabilities = ["sentinel-override"] }`;
    const { SecretID: author } = await server.tokenWith("author", rules("default"));
    const { SecretID: release } = await server.tokenWith("release", rules("levels"));
    const override = { ...job(), PolicyOverride: true };
    await demand("false", "soft-mandatory");
    expect(await put("/v1/jobs", job(), release)).toEqual(refused);
    expect(await put("/v1/jobs", override, author)).toMatchObject({ status: 403 });
    expect(await put("/v1/jobs?policy_override=true", job(), author)).toMatchObject({ status: 403 });
    expect((await put("/v1/jobs", override, release)).text).toContain("(overridden)");
    await demand("'author' in caller.Roles");
    expect(await put("/v1/jobs", override)).toEqual(refused);
    expect(await put("/v1/jobs", job(), author)).toMatchObject(accepted);
    await demand("false", "advisory");
    expect(await put("/v1/jobs", job(), author)).toMatchObject({
      status: 200,
      text: expect.stringContaining("Not like this.") as string,
    });
  });

  test("CVE-2023-3299: rules cannot read the caller's secret", async () => {
    const { put, demand } = await team("secret");
    await demand(`size(caller) > 0 && caller.all(key, caller[key] != '${server.secret}')`);
    expect(await put("/v1/jobs", job())).toMatchObject(accepted);
  });

  test("are refused if a rule or the level is wrong", async () => {
    const { demand } = await team("wrong");
    await expect(demand("1 +")).rejects.toThrow("400 Error: Invalid rule");
    await expect(demand("true", "mandatory")).rejects.toThrow("400 the level must be");
  });
});

test("a rule that times out refuses the job without blocking the server, and policies survive a restart", async () => {
  const { put, demand } = await team("costly");
  await demand("job.Meta.all(a, job.Meta.all(b, job.Meta.all(c, job.Meta.all(d, true))))");
  const Meta = Object.fromEntries(Array.from({ length: 1000 }, (_, at) => [`k${at}`, ""]));
  const costly = put("/v1/jobs", job(1, { Meta }));
  for (const count of [1, 2, 3])
    expect(await Promise.race([costly, server.send("PUT", "/v1/jobs", job(count))])).toMatchObject(accepted);
  expect(await costly).toMatchObject({ status: 400, text: expect.stringContaining("longer than 5 s") as string });
  await demand("false");
  const before = await server.send("GET", "/v1/admission/policies");
  await server.agent.kill();
  await server.restart();
  expect(await put("/v1/jobs", job())).toEqual(refused);
  expect(await server.send("GET", "/v1/admission/policies")).toEqual(before);
});
