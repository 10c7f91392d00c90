import { signal } from "@preact/signals";
import { LogMerge, type TaskLog } from "#core/api";
import { shortId } from "#core/base";
import { type LogLines, LogPages, LogPagesRequest } from "#core/model";
import { encodeJson } from "#core/wire";
import { type Line, printable } from "../design/lines.tsx";
import { pause } from "../link/source.ts";
import type { App } from "../state/app.ts";

export const KEPT_LINES_MAX = 20_000;
/** The number of earlier lines that are read at first. All logs share it. */
const FIRST_LINES = 5000;
const FIRST_LINES_PER_LOG_MIN = 10;
const ROUND_PAUSE_MS = 300;
/** More logs than this are checked at an interval, because a stream for each of them would exceed the agent's limits. */
const STREAMS_MAX = 12;
const CHECK_MS = 2000;

/**
 * Merges logs and follows them. While lines keep coming it reads pages, which carry the time of each line. Once the
 * logs are quiet, it waits for their streams to say that they have grown.
 */
export class LogFollower {
  /** This is undefined until the logs have been read for the first time. */
  readonly lines = signal<readonly Line[] | undefined>(undefined);
  readonly problem = signal("");
  readonly #app: App;
  readonly #place: { readonly region: string; readonly namespace: string };
  readonly #stopped = new AbortController();
  readonly #merge: LogMerge;
  #logs: readonly TaskLog[] = [];
  #added: Line[] = [];
  #count = 0;
  #cancels: (() => void)[] | undefined;
  #mayHaveGrown = false;
  #wake: (() => void) | undefined;
  readonly #failures = new Map<string, string>();

  constructor(app: App, region: string, namespace: string) {
    this.#app = app;
    this.#place = { region, namespace };
    this.#merge = new LogMerge({
      read: async (nodeId, logs) => {
        const body = encodeJson(LogPagesRequest, { namespace, logs });
        const pages = await app.session.reads.read("client.logs.pages", LogPages, {
          query: { ...this.#place, node_id: nodeId },
          body,
        });
        if (pages.ok) this.#failures.delete(nodeId);
        return pages;
      },
      print: (log, lines) => this.#add(log, lines),
      warn: (log, message) => this.#add(log, { time: Date.now(), text: `(${message})` }),
      nodeFailed: (nodeId, { message }) =>
        void this.#failures.set(nodeId, `The logs on node ${shortId(nodeId)} cannot be read: ${message}`),
      nowMs: Date.now,
      signal: this.#stopped.signal,
    });
  }

  setLogs(logs: readonly TaskLog[]): void {
    this.#logs = logs;
    this.#merge.setLogs(logs, Math.max(FIRST_LINES_PER_LOG_MIN, Math.floor(FIRST_LINES / Math.max(1, logs.length))));
    this.#closeStreams();
    this.#grown();
  }

  /** Follows the logs until the returned function is called. */
  start(): () => void {
    void this.#run();
    return () => {
      this.#stopped.abort();
      this.#closeStreams();
      this.#grown();
    };
  }

  async #run(): Promise<void> {
    while (!this.#stopped.signal.aborted) {
      this.#mayHaveGrown = false;
      const before = this.#count;
      await this.#merge.printNewLines(true);
      if (this.#count > before || !this.lines.peek()) this.#show();
      // A node whose allocations are lost or gone is never asked again, so its failure would never clear.
      const problem = this.#logs.map(({ nodeId }) => this.#failures.get(nodeId)).find(Boolean);
      this.problem.value = problem ?? "";
      const growing = this.#logs.filter(({ isFinal }) => !isFinal);
      if (this.#count > before) this.#closeStreams();
      else if (problem || growing.length > STREAMS_MAX) await pause(CHECK_MS);
      else if (!this.#mayHaveGrown) await this.#awaitGrowth(growing);
      await pause(ROUND_PAUSE_MS);
    }
  }

  #add({ allocId, task, type }: TaskLog, { time, text }: LogLines): void {
    const clock = new Date(time).toTimeString().slice(0, "00:00:00".length);
    const isAlone = this.#logs[0]?.allocId === this.#logs.at(-1)?.allocId;
    const prefix = `${clock} ${isAlone ? "" : `${shortId(allocId)} `}${printable(task)} ${type === "stderr" ? "!" : "|"}`;
    for (const line of text.replace(/\n$/, "").split("\n"))
      this.#added.push({ number: this.#count++, prefix, text: printable(line), isError: type === "stderr" });
    if (this.#added.length > KEPT_LINES_MAX) this.#show();
  }

  #show(): void {
    this.lines.value = [...(this.lines.peek() ?? []), ...this.#added].slice(-KEPT_LINES_MAX);
    this.#added = [];
  }

  #awaitGrowth(logs: readonly TaskLog[]): Promise<void> {
    const { link, session } = this.#app;
    this.#cancels ??= logs.map(({ allocId: id, task, type }) => {
      const query = { ...this.#place, task, type, follow: true, origin: "end" };
      const path = session.reads.pathOf("client.logs", { params: { id }, query });
      return link.watch({ path, token: session.secret.peek(), mode: "growth" }, () => this.#grown());
    });
    return new Promise((resolve) => (this.#wake = resolve));
  }

  #grown(): void {
    this.#mayHaveGrown = true;
    this.#wake?.();
  }

  #closeStreams(): void {
    for (const cancel of this.#cancels ?? []) cancel();
    this.#cancels = undefined;
  }
}
