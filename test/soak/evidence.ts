import { execFileSync } from "node:child_process";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "#test/support";
import type { RunCounts } from "#test/tools";
import type { Figures } from "./figures.ts";

export interface Tally {
  passed: number;
  skipped: number;
  /** The figures of the trials that have passed. */
  readonly figures: Figures;
  readonly failures: { readonly summary: string; readonly text: string }[];
}

export interface Run {
  readonly started: Date;
  readonly commit: string;
  readonly what: string;
  readonly seed: number;
}

/** Adds a row to the table at the end of docs/evidence.md. */
export function recordEvidence(run: Run, { passed, skipped, failures, figures }: Tally): void {
  const what = figures.describe() ? `${run.what} (${figures.describe()})` : run.what;
  const findings = failures.map(({ summary }) => summary.replaceAll("|", "\\|"));
  const day = run.started.toISOString().slice(0, 16).replace("T", " ");
  const cells = [day, run.commit, what, run.seed, passed, skipped, failures.length, findings.join("; ") || "none"];
  appendFileSync(join(checkout, "docs/evidence.md"), `| ${cells.join(" | ")} |\n`);
}

/** Writes the counts to the file from which `npm test` reads them. */
export function writeCounts(path: string, { passed, skipped, failures }: Tally): void {
  const paragraphs = failures.map(({ text }) => ({ text: `FAILED ${text}` }));
  const counts: RunCounts = { passed, failed: failures.length, skipped, failures: paragraphs, failedFiles: [] };
  writeFileSync(path, JSON.stringify(counts));
}

/** Returns the current commit. It ends in `-dirty` if the working tree has further changes. */
export function currentCommit(): string {
  const args = ["describe", "--always", "--dirty", "--abbrev=7", "--exclude=*"];
  return execFileSync("git", args, { cwd: checkout, encoding: "utf8" }).trim();
}
