/** These tests parse job files that are as expensive to parse as possible, with the command line and with a server. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { hostileTexts } from "#test/fuzz";
import { AgentProcess } from "#test/support";

const entry = join(import.meta.dirname, "../../../dist/test/fuzz/parse-main.js");
const folder = mkdtempSync(join(tmpdir(), "drover-hostile-"));
const names = Object.keys(hostileTexts);

interface Cost {
  readonly cpuMs: number;
  readonly rssMb: number;
}

/**
 * The time within which a server must answer. It is long, because the machine may be busy. A separate test checks the
 * CPU time of each job file.
 */
const ANSWER_MS_MAX = 15_000;
const CPU_MS_MAX = 1000;
const MEASUREMENTS_MAX = 15;

/**
 * Returns the lowest measurement of each job file, because other work on the same core inflates the CPU time. Such work
 * can last many seconds, so a file that exceeded the limit is measured again only after all the others.
 */
async function cheapestCosts(): Promise<[string, Cost][]> {
  const best = new Map<string, Cost>();
  const cpuMsOf = (name: string): number => best.get(name)?.cpuMs ?? Infinity;
  for (let round = 0; round < MEASUREMENTS_MAX; round++) {
    for (const name of names.filter((each) => cpuMsOf(each) >= CPU_MS_MAX)) {
      const cost = await measure(name);
      if (cost.cpuMs < cpuMsOf(name)) best.set(name, cost);
    }
  }
  return [...best];
}

/** Measures a process that only reads the job file and parses it. */
function measure(name: string): Promise<Cost> {
  const file = join(folder, "hostile.hcl");
  writeFileSync(file, hostileTexts[name] as string);
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [entry, file], (error, stdout) =>
      error ? reject(error) : resolve(JSON.parse(stdout) as Cost),
    );
  });
}

test("every hostile job file is parsed within a second of processor time and 256 MB of memory", async () => {
  const costs = await cheapestCosts();
  const most = (of: keyof Cost) => costs.toSorted(([, left], [, right]) => right[of] - left[of])[0];
  console.log(`${costs.length} hostile texts; slowest`, most("cpuMs"), "largest", most("rssMb"));
  expect(costs.filter(([, { rssMb }]) => rssMb >= 256)).toEqual([]);
  expect(costs.filter(([, { cpuMs }]) => cpuMs >= CPU_MS_MAX)).toEqual([]);
});

describe("a server", () => {
  let agent: AgentProcess;
  beforeAll(async () => {
    agent = await AgentProcess.start(["-dev"], folder);
  });
  afterAll(async () => {
    await agent.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  const parse = (text: string): Promise<Response> =>
    fetch(`${agent.address}/v1/jobs/parse`, { method: "PUT", body: JSON.stringify({ JobHCL: text }) });

  test("answers every hostile job file, stays responsive, and keeps running (CVE-2022-24685)", async () => {
    await parse("");
    for (const name of names) {
      const before = performance.now();
      const parsed = parse(hostileTexts[name] as string);
      const other = await fetch(`${agent.address}/v1/status/leader`);
      expect(other.status, name).toBe(200);
      const answer = await parsed;
      expect([200, 400], name).toContain(answer.status);
      if (answer.status === 400) expect(await answer.text(), name).toMatch(/^Failed to parse job: \S/);
      else await answer.arrayBuffer();
      expect(performance.now() - before, name).toBeLessThan(ANSWER_MS_MAX);
    }
    expect(agent.isAlive).toBe(true);
  });

  test("reports a parse error in Nomad's format, in a hint header, and as JSON diagnostics", async () => {
    const text = 'job "x" {\n  group "g" {\n    count = var.cuont\n  }\n}\nvariable "count" {}\n';
    const answer = await parse(text);
    expect(answer.status).toBe(400);
    expect(await answer.text()).toMatch(
      /^Failed to parse job: <nil>: Unset variable "count"; A used variable must be set/,
    );
    expect(answer.headers.get("x-drover-hint")).toMatch(
      /^input\.hcl:6,10-17: Unset variable "count"; It has no default/,
    );
    const data = await fetch(`${agent.address}/v1/jobs/parse?diagnostics=true`, {
      method: "PUT",
      body: JSON.stringify({ JobHCL: text, Variables: "count = 1\n" }),
    });
    expect(data.status).toBe(400);
    expect(await data.json()).toMatchObject({
      Job: null,
      Diagnostics: [
        {
          Severity: "error",
          Summary: "Unsupported attribute",
          File: "input.hcl",
          Start: { Line: 3, Column: 16 },
          SourceLine: "    count = var.cuont",
          Suggestion: "count",
        },
      ],
    });
  });
});
