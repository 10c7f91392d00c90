import { err, ok, type Result, type Timers } from "#core/base";
import { lineWriter, type LogEntry, parseLevel, reachesLevel } from "#cli/platform";
import type { AgentLog } from "./agent-log.ts";
import { type Body, countOf, flagOf, type Parameters } from "./parameters.ts";

const MONITORS_MAX = 64;
const TAIL_MAX = 1000;
/** The maximum number of characters buffered for a monitor. Further lines are dropped, and the monitor is told. */
const UNREAD_MAX = 1024 * 1024;
const HEARTBEAT_MS = 10_000;

/** Follows the log. An empty part is a heartbeat, which shows the caller that the agent is still there. */
export function monitor(log: AgentLog, parameters: Parameters, timers: Timers, signal: AbortSignal): Result<Body> {
  const level = parseLevel(parameters["log_level"] || "info");
  if (level === undefined)
    return err("bad_request", `Unknown log level: ${parameters["log_level"]}`, {
      hint: "choose trace, debug, info, warn or error",
    });
  const [json, tail] = [flagOf(parameters, "log_json"), countOf(parameters, "tail", 0, TAIL_MAX)];
  if (!json.ok) return json;
  if (!tail.ok) return tail;
  if (log.followerCount >= MONITORS_MAX)
    return err("too_many", `this agent already has ${MONITORS_MAX} monitors`, { hint: "end some of them" });
  const isWanted = (entry: LogEntry): boolean => reachesLevel(entry, level);
  const unread = new UnreadLines(json.value);

  async function* lines(tailCount: number): AsyncGenerator<string> {
    for (const entry of tailCount === 0 ? [] : log.recent.filter(isWanted).slice(-tailCount)) unread.add(entry);
    const following = log.follow((entry) => isWanted(entry) && unread.add(entry));
    try {
      log.logger.log("debug", "a monitor follows the log", { level });
      yield "";
      while (!signal.aborted) yield await unread.next(timers, signal);
    } finally {
      following[Symbol.dispose]();
    }
  }
  return ok(lines(tail.value));
}

class UnreadLines {
  readonly #format: (entry: LogEntry) => void;
  #text = "";
  #dropped: { readonly count: number; readonly timeMs: number } | undefined;
  #wake: (() => void) | undefined;

  constructor(json: boolean) {
    this.#format = lineWriter(json, (line) => (this.#text += line));
  }

  add(entry: LogEntry): void {
    if (this.#text.length < UNREAD_MAX) this.#format(entry);
    else this.#dropped = { count: (this.#dropped?.count ?? 0) + 1, timeMs: entry.timeMs };
    this.#wake?.();
  }

  /** Takes the lines that have arrived. The result is empty if none arrives before a heartbeat is due. */
  async next(timers: Timers, signal: AbortSignal): Promise<string> {
    if (this.#text === "") await this.#woken(timers, signal);
    if (this.#dropped) {
      const message = `${this.#dropped.count} lines were dropped, because this monitor reads too slowly`;
      this.#format({ timeMs: this.#dropped.timeMs, level: "warn", name: "agent.monitor", message, fields: {} });
    }
    const text = this.#text;
    this.#text = "";
    this.#dropped = undefined;
    return text;
  }

  #woken(timers: Timers, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        heartbeat.cancel();
        signal.removeEventListener("abort", wake);
        this.#wake = undefined;
        resolve();
      };
      const heartbeat = timers.after(HEARTBEAT_MS, wake);
      signal.addEventListener("abort", wake);
      this.#wake = wake;
    });
  }
}
