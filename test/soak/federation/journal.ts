import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * A file that records what really ran, whatever the servers report. Every task appends a line when it starts, and the
 * trial appends one when it ends the turn of a region. A label names one version of a job.
 */
export class Journal {
  readonly #path: string;

  constructor(folder: string) {
    this.#path = join(folder, "journal.log");
    appendFileSync(this.#path, "");
  }

  /** Returns the shell command with which a task records its start. */
  commandFor(label: string): string {
    return `echo ${label} $NOMAD_REGION $NOMAD_ALLOC_INDEX >>${this.#path}`;
  }

  noteEndOfTurn(label: string, region: string): void {
    appendFileSync(this.#path, `${label} ${region} end\n`);
  }

  /** Returns the lines of a label without the label, such as `eu 0` and `eu end`. */
  linesOf(label: string): string[] {
    return this.#lines.flatMap((line) => (line.startsWith(`${label} `) ? line.slice(label.length + 1) : []));
  }

  checkNothingStartedTwice(): void {
    const seen = new Set<string>();
    for (const line of this.#lines) {
      assert.ok(!seen.has(line), `a task has started twice: ${line}`);
      seen.add(line);
    }
  }

  get #lines(): string[] {
    return readFileSync(this.#path, "utf8").split("\n").slice(0, -1);
  }
}
