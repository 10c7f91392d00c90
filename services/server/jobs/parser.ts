import { ok, type Result, type Timers } from "#core/base";
import type { ParseRequest } from "#core/jobspec";
import { BoundedProcess, type ProcessLimits, type ProcessWork } from "./bounded-process.ts";
import { type ParseOutcome, refusalOf } from "./parse-text.ts";

const PARSE_MS = 950;
const OLD_HEAP_MIB = 224;
const YOUNG_HEAP_MIB = 32;
const WAITING_MAX = 32;

/** The limits for parsing one job file. With both heaps full, the process uses 256 MiB. */
export const parseLimits = {
  timeMs: PARSE_MS,
  oldHeapMib: OLD_HEAP_MIB,
  youngHeapMib: YOUNG_HEAP_MIB,
  waiting: WAITING_MAX,
} as const satisfies ProcessLimits;

/** Describes the parser process. A job file that takes too much time or memory is reported like a parse error. */
const work: ProcessWork<ParseOutcome> = {
  entry: "services/server/jobs/parse-worker.js",
  waiting: "job files are waiting to be parsed",
  broken: "the job file could not be parsed",
  tooCostly: (limit) =>
    ok(refusalOf(`Reading this file takes ${limit === "time" ? "longer than 1 s" : "more than 256 MiB of memory"}.`)),
};

export interface ParserPorts {
  readonly timers: Timers;
  /** Lets tests override the default, `parseLimits`. */
  readonly limits?: ProcessLimits;
}

/** Parses job files in a separate process. */
export class JobParser {
  readonly #process: BoundedProcess<ParseRequest, ParseOutcome>;

  constructor({ timers, limits = parseLimits }: ParserPorts) {
    this.#process = new BoundedProcess(work, limits, timers);
  }

  /**
   * Resolves with the parsed job or its parse errors. Fails only if the process is overloaded, stopping or has crashed.
   */
  parse(request: ParseRequest, team: string): Promise<Result<ParseOutcome>> {
    return this.#process.ask(request, team);
  }

  close(): Promise<void> {
    return this.#process.close();
  }
}
