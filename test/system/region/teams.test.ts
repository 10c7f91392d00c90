import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, type AllocRow, checkout, drover, scriptJob, until } from "#test/support";

const TEAMS = ["ants", "bees", "crows"];
const folder = mkdtempSync(join(tmpdir(), "drover-teams-"));
const tokens = new Map<string, string>();
let agent: AgentProcess;

async function ask(team: string, path: string, body?: object, method = body ? "PUT" : "GET") {
  const headers = { "X-Nomad-Token": tokens.get(team) ?? "" };
  const answer = await fetch(`${agent.address}/v1/${path}`, {
    method,
    headers,
    body: body ? JSON.stringify(body) : null,
  });
  return { status: answer.status, text: await answer.text(), index: answer.headers.get("x-nomad-index") };
}

/**
 * Sets up a team as docs/teams.md describes. It allows raw_exec instead of the guide's drivers, so that the test needs
 * neither root nor a container daemon.
 */
async function followGuide(team: string): Promise<void> {
  const guide = readFileSync(join(checkout, "docs/teams.md"), "utf8")
    .replaceAll("shop", team)
    .replace('"docker", "exec"', '"raw_exec"');
  for (const [, name = "", text = ""] of guide.matchAll(/```hcl\n# (\S+)\n(.*?)```/gs))
    writeFileSync(join(folder, name), text);
  for (const [, command, rest] of guide.matchAll(/^ {4}drover (.*? (?:apply|create)) (.*)$/gm)) {
    const { code, out } = await drover(
      `${command} -token ${tokens.get("admin")} ${rest}`.split(" "),
      folder,
      agent.address,
    );
    expect(code, out).toBe(0);
    tokens.set(team, /Secret ID += (\S+)/.exec(out)?.[1] ?? "");
  }
}

function job(team: string, count: number, more: object = {}, group: object = {}): object {
  const task = { Resources: { CPU: 150, MemoryMB: 16 } };
  const { Job } = scriptJob(`${team}-app`, "sleep 600", { type: "batch", count, task, group }) as { Job: object };
  return { Job: { ...Job, Namespace: team, ...more } };
}

async function running(team: string): Promise<AllocRow[]> {
  const rows = JSON.parse((await ask(team, "allocations?namespace=*")).text) as AllocRow[];
  return rows.filter((row) => row.ClientStatus === "running" && row.DesiredStatus === "run");
}

beforeAll(async () => {
  // The node has room for exactly the three quotas.
  writeFileSync(join(folder, "agent.hcl"), "acl { enabled = true }\nclient { cpu_total_compute = 900 }\n");
  agent = await AgentProcess.start(["-dev", "-config", "agent.hcl"], folder, undefined, "health");
  tokens.set("admin", (await agent.call<{ SecretID: string }>("/v1/acl/bootstrap", {})).SecretID);
  await Promise.all(TEAMS.map(followGuide));
  for (const team of TEAMS) {
    expect(await ask(team, `var/${team}?namespace=${team}`, { Items: { password: team } })).toMatchObject({
      status: 200,
    });
    expect(await ask(team, "jobs", job(team, 50))).toMatchObject({ status: 200 });
    await until(`the tasks of ${team}`, async () => (await running(team)).length >= 2);
  }
}, 180_000);

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

test.each(TEAMS)("the team %s gets its share although every team asks for the whole node", async (team) => {
  expect(await running(team)).toHaveLength(2);
  expect((await ask(team, `quota/usage/${team}`)).text).toContain('"CPU":300');
  expect((await ask(team, `job/${team}-app/why?namespace=${team}`)).text).toContain("cpu exhausted (450 needed");
});

test.each(TEAMS)("the lists that the team %s sees name no other team", async (team) => {
  for (const list of [
    "namespaces",
    "quotas",
    "quota-usages",
    "jobs",
    "allocations",
    "evaluations",
    "vars",
    "acl/policies",
  ]) {
    const { text } = await ask(team, `${list}?namespace=*`);
    expect(
      TEAMS.filter((name) => text.includes(`"${name}`)),
      `${list}: ${text}`,
    ).toEqual([team]);
  }
});

test.each([
  "quota/X",
  "quota/usage/X",
  "quotas?prefix=X",
  "namespace/X",
  "namespaces?prefix=X",
  "job/X-app?namespace=X",
  "var/X?namespace=X",
])("%s does not reveal whether another team exists", async (path) => {
  const of = (team: string) => ask("ants", path.replaceAll("X", team));
  expect(await of("bees")).toEqual(await of("nobody"));
  expect((await of("ants")).text).toContain('"ants"');
});

test("a team can neither lift its limits nor push others aside", async () => {
  const attempts = [
    ask("ants", "quota", { Name: "ants" }),
    ask("ants", "namespace", { Name: "ants" }),
    ask("ants", "admission/policy/ants", undefined, "DELETE"),
    ask("ants", "job/bees-app?namespace=bees", undefined, "DELETE"),
    ask("ants", "jobs", job("bees", 0)),
    ask("ants", "jobs", job("default", 1)),
  ];
  for (const answer of await Promise.all(attempts)) expect(answer).toMatchObject({ status: 403 });
  expect((await ask("ants", "jobs", job("ants", 1, { ID: "urgent", Type: "system", Priority: 100 }))).text).toContain(
    "at most 50",
  );
  expect((await ask("ants", "jobs", job("ants", 1, {}, { EphemeralDisk: { SizeMB: 5000 } }))).text).toContain(
    "at most 1000 MB",
  );
});

test("a team at its quota limit can update its job, and the indexes that other teams see do not change", async () => {
  const seenBy = (team: string) => Promise.all(["quota-usages", "quotas", "namespaces"].map((path) => ask(team, path)));
  const [before, old] = [await seenBy("ants"), (await running("bees")).map(({ ID }) => ID)];
  const waiting = ask("bees", `quota-usages?index=${(await ask("bees", "quota-usages")).index}`);
  await ask("bees", "jobs", job("bees", 2, { Meta: { release: "2" } }));
  await until("the update", async () => (await running("bees")).filter(({ ID }) => !old.includes(ID)).length === 2);
  expect(await waiting).toMatchObject({ status: 200 });
  for (const path of ["quota", "namespace"])
    expect(await ask("admin", path, { Name: "doves" })).toMatchObject({ status: 200 });
  expect(await seenBy("ants")).toEqual(before);
});
