import { writeFileSync } from "node:fs";
import type { Reporter, SerializedError, TestCase, TestModule } from "vitest/node";

const MESSAGE_LINES_MAX = 30;

interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

interface RunFailure {
  /** Undefined if the error does not belong to a file. */
  readonly file?: string;
  /** Describes the failure for people. */
  readonly text: string;
}

/** The result of one run. It counts each failed file separately, so that a retry of the file can replace its counts. */
export interface RunCounts extends Counts {
  readonly failures: RunFailure[];
  readonly failedFiles: (Counts & { readonly file: string })[];
}

/**
 * Prints a line for each finished test file, and the output of the tests. At the end, it prints all failures again, and
 * then the line that CI reads: `N passed, N failed, N skipped`. CI shows only the end of the output, so the failures
 * must be there.
 */
export default class ClosingLineReporter implements Reporter {
  onUserConsoleLog(log: { readonly content: string }): void {
    process.stdout.write(log.content);
  }

  onTestModuleEnd(module: TestModule): void {
    const tests = [...module.children.allTests()];
    const seconds = (module.diagnostic().duration / 1000).toFixed(1);
    const mark = module.state() === "failed" ? "FAILED" : "ok    ";
    process.stdout.write(`${mark} ${module.relativeModuleId} (${tests.length} tests, ${seconds} s)\n`);
    // Print failures at once too, because a run that CI kills for taking too long never prints its summary.
    for (const text of countsOfFile(module).failures) process.stdout.write(`${text}\n`);
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[]): void {
    const counts = countsOf(modules, errors);
    // If this run is one of several, the process that started them adds up the counts.
    const file = process.env["DROVER_COUNTS_FILE"];
    if (file) return writeFileSync(file, JSON.stringify(counts));
    process.on("exit", () => {
      for (const failure of counts.failures) process.stdout.write(`\n${failure.text}\n`);
      process.stdout.write(`\n${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped\n`);
    });
  }
}

function happenedIn({ moduleId }: TestModule, error: SerializedError): boolean {
  return error["VITEST_TEST_PATH"] === moduleId;
}

function countsOf(modules: readonly TestModule[], errors: readonly SerializedError[]): RunCounts {
  const unplaced = errors.filter((error) => !modules.some((module) => happenedIn(module, error)));
  const run: RunCounts = { passed: 0, failed: unplaced.length, skipped: 0, failures: [], failedFiles: [] };
  for (const error of unplaced) run.failures.push({ text: paragraph("outside of any test", [error]) });
  for (const module of modules) {
    const file = module.relativeModuleId;
    const { failures, ...counts } = countsOfFile(module);
    for (const error of errors.filter((each) => happenedIn(module, each))) {
      counts.failed++;
      failures.push(paragraph(`${file} > uncaught error`, [error]));
    }
    for (const name of ["passed", "failed", "skipped"] as const) run[name] += counts[name];
    for (const text of failures) run.failures.push({ file, text });
    if (counts.failed > 0) run.failedFiles.push({ file, ...counts });
  }
  return run;
}

function countsOfFile(module: TestModule): Counts & { readonly failures: string[] } {
  const counts = { passed: 0, failed: 0, skipped: 0, failures: [] as string[] };
  const fail = (name: string, causes: readonly Cause[]): void => {
    counts.failed++;
    counts.failures.push(paragraph(name, causes));
  };
  for (const test of module.children.allTests()) {
    const result = test.result();
    if (result.state === "passed") counts.passed++;
    else if (result.state === "failed") fail(nameOf(test), result.errors);
    else counts.skipped++;
  }
  if (module.state() === "failed" && counts.failed === 0) fail(module.relativeModuleId, module.errors());
  return counts;
}

function paragraph(name: string, causes: readonly Cause[]): string {
  return `FAILED ${name}\n${causes.map(textOf).join("\n")}`;
}

function nameOf(test: TestCase): string {
  return `${test.module.relativeModuleId} > ${test.fullName}`;
}

interface Cause {
  readonly message: string;
  readonly stack?: string | undefined;
  readonly diff?: string | undefined;
}

function textOf({ message, stack, diff }: Cause): string {
  const place = stack?.split("\n").find((line) => line.includes(".test.ts"));
  const lines = [message, ...(diff ? [diff] : []), ...(place ? [place.trim()] : [])].join("\n").split("\n");
  const shown = lines.length > MESSAGE_LINES_MAX ? [...lines.slice(0, MESSAGE_LINES_MAX), "…"] : lines;
  return shown.map((line) => `    ${line}`).join("\n");
}
