import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { metricTable, prometheusName } from "#core/telemetry";
import { AgentProcess, checkout, component, freeTcpPorts, scriptJob, until } from "#test/support";

const [prometheus = "", promtool = ""] = [component("prometheus"), component("promtool")];
const deploy = (name: string): string => join(checkout, "deploy/observability", name);
const CONFIG = `telemetry {
  publish_allocation_metrics = true
  publish_node_metrics = true
  include_alloc_metadata_in_metrics = true
  collection_interval = "200ms"
}`;
const WORDS_OF_PROMQL = new Set(["sum", "max", "avg", "topk", "bottomk", "rate", "increase", "delta", "up"]);

let [folder, address] = ["", ""];
let agent: AgentProcess;
let server: ChildProcess;

async function ask<T>(path: string): Promise<T> {
  const answer = (await (await fetch(`${address}/api/v1/${path}`)).json()) as { data: T; error?: string };
  if (answer.error) throw new Error(`${decodeURIComponent(path)}: ${answer.error}`);
  return answer.data;
}

async function values(query: string): Promise<number[]> {
  const { result } = await ask<{ result: { value: [number, string] }[] }>(`query?query=${encodeURIComponent(query)}`);
  return result.map(({ value }) => Number(value[1]));
}

/** Returns the words of a query that name neither a metric of Drover nor a function. */
function unknownNames(query: string): string[] {
  const known = new Set(Object.keys(metricTable).map(prometheusName));
  const words = query.replace(/\{.*?\}|\[.*?\]|by \(.*?\)/g, "").match(/[a-z]\w*/gi) ?? [];
  return words.filter((word) => !known.has(word) && !WORDS_OF_PROMQL.has(word));
}

describe.runIf(prometheus && promtool)("a real Prometheus", () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "drover-prometheus-"));
    writeFileSync(join(folder, "agent.hcl"), CONFIG);
    agent = await AgentProcess.start(["-dev", "-config", "agent.hcl"], folder);
    const config = readFileSync(deploy("prometheus.yml"), "utf8")
      .replace("127.0.0.1:4646", new URL(agent.address).host)
      .replace("15s", "1s");
    writeFileSync(join(folder, "prometheus.yml"), `global:\n  evaluation_interval: 1s\n${config}`);
    copyFileSync(deploy("alerts.yml"), join(folder, "alerts.yml"));
    const listener = `127.0.0.1:${(await freeTcpPorts(1))[0]}`;
    const args = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", `--web.listen-address=${listener}`];
    [server, address] = [spawn(prometheus, args, { cwd: folder, stdio: "ignore" }), `http://${listener}`];
    const jobs = [
      scriptJob("web", "exec sleep 600", { count: 2, task: { Meta: { "cost-centre": "shop", "1st": "invalid" } } }),
      scriptJob("large", "true", { count: 3, task: { Resources: { CPU: 20, MemoryMB: 1_000_000 } } }),
      scriptJob("broken", "exit 1", { type: "batch", group: { ReschedulePolicy: { Attempts: 0, Unlimited: false } } }),
    ];
    for (const job of jobs) await agent.call("/v1/jobs", job);
  });

  afterAll(async () => {
    await Promise.all([agent?.stop(), server?.kill("SIGKILL") && once(server, "exit")]);
    rmSync(folder, { recursive: true, force: true });
  });

  test("finds data for every query of the dashboard", async () => {
    const { panels } = JSON.parse(readFileSync(deploy("dashboard.json"), "utf8")) as {
      panels: { targets?: { expr: string }[] }[];
    };
    const queries = panels.flatMap(({ targets = [] }) =>
      targets.map(({ expr }) => expr.replace("$__rate_interval", "1m")),
    );
    expect(queries.length).toBeGreaterThan(20);
    expect(queries.flatMap(unknownNames)).toEqual([]);
    await until("the first scrape", async () => (await values("up").catch(() => []))[0] === 1);
    for (const query of queries) await until(query, async () => (await values(query)).some(Number.isFinite), 30_000);
  });

  test.each([
    ['nomad_nomad_job_summary_running{exported_job="web",task_group="work"}', 2],
    ['nomad_nomad_blocked_evals_job_memory{exported_job="large"}', 3_000_000],
    ['nomad_nomad_blocked_evals_cpu{datacenter="dc1",node_pool="default"}', 60],
    ["nomad_nomad_job_register_count", 3],
    ["nomad_nomad_fsm_register_job_count", 3],
    ["nomad_nomad_heartbeat_active", 1],
    ["nomad_raft_state_leader", 1],
    ['nomad_client_allocated_memory{node_status="ready"}', 32],
    ["nomad_client_allocations_terminal", 1],
    ['sum(nomad_client_allocs_running{exported_job="web"})', 2],
    ['nomad_client_allocs_failed{exported_job="broken"}', 1],
    ['count(nomad_client_allocs_memory_rss{cost_centre="shop"} > 0)', 2],
    ['count(ALERTS{alertname="DroverJobBlocked",exported_job="large"})', 1],
  ])("sees that %s is %d", async (query, value) => {
    await expect.poll(() => values(query), { timeout: 30_000 }).toEqual([value]);
  });

  test("evaluates every alert rule, and each names only metrics that exist", async () => {
    execFileSync(promtool, ["check", "config", deploy("prometheus.yml")]);
    const { groups } = await ask<{ groups: { rules: { query: string; health: string }[] }[] }>("rules");
    const rules = groups.flatMap((group) => group.rules);
    expect(new Set(rules.map(({ health }) => health))).toEqual(new Set(["ok"]));
    expect(rules.flatMap(({ query }) => unknownNames(query))).toEqual([]);
  });
});
