import { mkdtempSync, rmSync } from "node:fs";
import { Agent, get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compileRules, parseRules, Permissions } from "#core/acl";
import { orThrow } from "#core/base";
import { AgentProcess, scriptJob } from "#test/support";
import { cpuSeconds, report } from "./ratio.ts";

/** The job list is kept short, because the time to send a longer one would hide the cost of the permission check. */
const JOBS = 10;
const CONNECTIONS = 8;
const REQUESTS_PER_CONNECTION = 10;
/** The two agents take turns in many short rounds, so that other load on the machine affects both alike. */
const ROUNDS = 101;
const WARM_UP_ROUNDS = 30;
const CHECKS = 1_000_000;

/**
 * Twenty policies with one glob each. Only the least specific glob, `d*`, matches the namespaces that are checked, so
 * every check has to try all the others first.
 */
const policies = Array.from(
  { length: 20 },
  (_, at) => `namespace "${at === 0 ? "d" : `t${at}-`}*" { policy = "read" }`,
);

interface Target {
  readonly address: string;
  readonly token: string;
}

/** Measures the cost of access control, both for a whole list request and for a single permission check. */
export async function access(): Promise<boolean> {
  const folder = mkdtempSync(join(tmpdir(), "drover-bench-access-"));
  const agents: AgentProcess[] = [];
  const start = async (...flags: string[]): Promise<string> => {
    const data = join(folder, String(agents.length));
    const agent = await AgentProcess.start(["-server", "-data-dir", data, ...flags], folder, undefined, "health");
    agents.push(agent);
    return agent.address;
  };
  try {
    const open = { address: await start(), token: "" };
    await registerJobs(open);
    return [await listRates(open, await secure(await start("-acl-enabled"))), checkTime()].every(Boolean);
  } finally {
    await Promise.all(agents.map((agent) => agent.stop()));
    rmSync(folder, { recursive: true, force: true });
  }
}

async function put({ address, token }: Target, path: string, body: object): Promise<{ SecretID: string }> {
  const answer = await fetch(address + path, {
    method: "PUT",
    headers: { "X-Nomad-Token": token },
    body: JSON.stringify(body),
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${path}: ${text}`);
  return JSON.parse(text || "{}") as { SecretID: string };
}

async function registerJobs(target: Target): Promise<void> {
  for (let at = 0; at < JOBS; at++) await put(target, "/v1/jobs", scriptJob(`job-${at}`, "true"));
}

async function secure(address: string): Promise<Target> {
  const root = { address, token: (await put({ address, token: "" }, "/v1/acl/bootstrap", {})).SecretID };
  await registerJobs(root);
  const names = policies.map((_, at) => `policy-${at}`);
  for (const [at, name] of names.entries())
    await put(root, `/v1/acl/policy/${name}`, { Name: name, Rules: policies[at] });
  return { address, token: (await put(root, "/v1/acl/token", { Type: "client", Policies: names })).SecretID };
}

async function listRates(open: Target, secured: Target): Promise<boolean> {
  const agent = new Agent({ keepAlive: true });
  const pairs: (readonly [open: number, secured: number])[] = [];
  for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
    const pair = [await rateOf(open, agent), await rateOf(secured, agent)] as const;
    if (round >= 0) pairs.push(pair);
  }
  agent.destroy();
  report({ name: "GET /v1/jobs per second with 20 policies", values: pairs.map(([, rate]) => rate) });
  const ratios = pairs.map(([without, rate]) => rate / without);
  return report({ name: "GET /v1/jobs with 20 policies ÷ without access control", values: ratios, atLeast: 0.9 });
}

async function rateOf(target: Target, agent: Agent): Promise<number> {
  const startMs = performance.now();
  const lane = async (): Promise<void> => {
    for (let count = 0; count < REQUESTS_PER_CONNECTION; count++) await listJobs(target, agent);
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, lane));
  return (CONNECTIONS * REQUESTS_PER_CONNECTION * 1000) / (performance.now() - startMs);
}

function listJobs({ address, token }: Target, agent: Agent): Promise<void> {
  return new Promise((resolve, reject) => {
    get(`${address}/v1/jobs`, { agent, headers: { "X-Nomad-Token": token } }, (answer) => {
      const isComplete = answer.statusCode === 200 && Number(answer.headers["content-length"]) > JOBS * 100;
      answer.resume().on("end", () => (isComplete ? resolve() : reject(new Error("the jobs were not listed"))));
    }).on("error", reject);
  });
}

function checkTime(): boolean {
  const permissions = new Permissions(compileRules(policies.flatMap((text) => orThrow(parseRules(text)))));
  const check = (): void => {
    for (let count = 0; count < CHECKS; count++)
      if (!permissions.inNamespace(count % 2 === 0 ? "default" : "development", "list-jobs")) throw new Error("denied");
  };
  const values = Array.from({ length: 5 }, () => (cpuSeconds(check) * 1e9) / CHECKS);
  return report({ name: "nanoseconds for one check against 20 globs", values, atMost: 1000 });
}
