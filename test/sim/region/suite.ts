import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll } from "vitest";
import type { RegionResult } from "./run.ts";

export const built = new URL("../../../dist/test/sim/", import.meta.url).pathname;

/** Starts the process that runs the simulations of one test file. Its failures are saved below `folder`. */
export function startSuite(command: "region" | "federation") {
  const folder = mkdtempSync(join(tmpdir(), "drover-sim-"));
  const options = { cwd: folder, execArgv: ["--max-semi-space-size=32"] };
  const suite = fork(join(built, "region/suite-main.js"), [command], options);
  const ended = new AbortController();
  suite.once("exit", () => ended.abort());
  afterAll(() => {
    suite.kill();
    rmSync(folder, { recursive: true });
  });
  const sim = async (line: string): Promise<{ readonly code: number; readonly out: string }> => {
    suite.send(line.split(" "));
    return (await once(suite, "message", { signal: ended.signal }))[0] as { code: number; out: string };
  };
  const results = async (line: string): Promise<RegionResult[]> => {
    const lines = (await sim(`${line} --json`)).out.split("\n").filter(Boolean);
    return lines.map((each) => JSON.parse(each) as RegionResult);
  };
  return { folder, sim, results };
}
