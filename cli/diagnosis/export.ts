import { spawn } from "node:child_process";
import { createReadStream, existsSync } from "node:fs";
import { err, ok, product, type Result } from "#core/base";
import { parseDuration } from "#core/values";
import { type Body, flagOf, type Parameters } from "./parameters.ts";

/**
 * The units whose journal may be read. Their names must contain the name of the program, because the permission to read
 * an agent does not extend to the other services of its machine.
 */
const OWN_UNIT = new RegExp(`^(?!-)(?=.*(?:${product.name}|${product.compatibleName}))[\\w.@:-]{1,255}$`);
const JOURNALS_MAX = 8;

/** Reads the earlier log of an agent from its log file, or from the journal of systemd. */
export class LogExports {
  readonly #logFile: string | undefined;
  #journals = 0;

  constructor(logFile: string | undefined) {
    this.#logFile = logFile;
  }

  read(parameters: Parameters, signal: AbortSignal): Result<Body> {
    const [onDisk, follows] = [flagOf(parameters, "on_disk"), flagOf(parameters, "follow")];
    if (!onDisk.ok) return onDisk;
    if (!follows.ok) return follows;
    const unit = parameters["service_name"];
    if (onDisk.value && unit) return err("bad_request", "Cannot target journald and nomad log file simultaneously");
    if (unit) return this.#journal(unit, parameters["logs_since"] || "72h", follows.value, signal);
    if (!onDisk.value) return err("bad_request", "Either -service-name or -on-disk must be set");
    if (follows.value)
      return err("bad_request", "the log file cannot be followed", { hint: "`drover monitor` follows the log" });
    if (this.#logFile !== undefined && existsSync(this.#logFile)) return ok(contentOf(this.#logFile));
    return err("bad_request", "this agent has no log file", {
      hint: "set log_file in its configuration; `drover monitor -tail 1000` shows the latest lines without one",
    });
  }

  #journal(unit: string, since: string, follows: boolean, signal: AbortSignal): Result<Body> {
    if (!OWN_UNIT.test(unit))
      return err(
        "bad_request",
        `the name of the service must contain "${product.name}" or "${product.compatibleName}"`,
        {
          field: "service_name",
          hint: "only the journal of the agent can be exported",
        },
      );
    const sinceNs = parseDuration(since);
    if (typeof sinceNs !== "number" || sinceNs <= 0)
      return err("bad_request", "logs_since must be a duration such as 72h", { field: "logs_since" });
    if (this.#journals >= JOURNALS_MAX)
      return err("too_many", `this agent is already exporting ${JOURNALS_MAX} journals`, { hint: "end some of them" });
    const options = [`--unit=${unit}`, `--since=-${Math.ceil(sinceNs / 1e9)}s`, "--no-pager", "--output=cat"];
    return ok(this.#journalLines(follows ? [...options, "--follow", "--no-tail"] : options, signal));
  }

  /** Yields the output of journalctl, followed by its error output, which may explain why a journal is empty. */
  async *#journalLines(options: readonly string[], signal: AbortSignal): AsyncGenerator<Uint8Array | string> {
    const child = spawn("journalctl", options, { stdio: ["ignore", "pipe", "pipe"], signal });
    let complaint = "";
    child.on("error", ({ message }) => (complaint = `cannot run journalctl: ${message}\n`));
    child.stderr.on("data", (bytes: Buffer) => (complaint ||= bytes.toString()));
    const closed = new Promise((resolve) => child.once("close", resolve));
    this.#journals++;
    try {
      yield* child.stdout as AsyncIterable<Buffer>;
      await closed;
      yield complaint;
    } finally {
      this.#journals--;
      child.kill();
    }
  }
}

/** Streams a file. It is opened only on the first read, so an answer that is never sent leaves no descriptor open. */
async function* contentOf(path: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path) as AsyncIterable<Buffer>;
}
