import { setMaxListeners } from "node:events";
import { StringDecoder } from "node:string_decoder";
import { setTimeout as sleep } from "node:timers/promises";
import type { EndpointName } from "#core/api";
import { messageWithHint } from "#core/base";
import { type Bundle, redactFreeForm, withoutPayloads } from "#cli/diagnosis";
import { type Context, follow } from "#cli/shell";

type Query = Readonly<Record<string, string | number | boolean | undefined>>;

/** An agent, and the folder of the bundle that describes it. */
export interface Target {
  readonly folder: string;
  readonly query: Query;
}

export interface Plan {
  readonly targets: readonly Target[];
  readonly durationMs: number;
  readonly intervalMs: number;
  readonly profileSeconds: number;
  readonly logLevel: string;
  readonly eventTopics: readonly string[];
  readonly eventIndex: number | undefined;
  readonly allowsStale: boolean;
}

/** The maximum number of rows captured from a list. Lists that are ordered by creation keep their newest rows. */
const ROWS_MAX = 10_000;
const LATEST_LINES = 1000;

/** The endpoints that are captured only once. Their answers are short, and their free-form members are redacted. */
const SETTINGS: readonly (readonly [file: string, endpoint: EndpointName])[] = [
  ["agent-self", "agent.self"],
  ["members", "agent.members"],
  ["regions", "regions.list"],
  ["namespaces", "namespaces.list"],
  ["node-pools", "pools.list"],
  ["scheduler", "operator.scheduler.read"],
  ["autopilot", "autopilot.read"],
];

/**
 * The endpoints that are captured at each interval. Never add one that returns a job specification, a variable or a
 * token, because these may contain secrets.
 */
const STATE: readonly (readonly [file: string, endpoint: EndpointName, query?: Query])[] = [
  ["leader", "status.leader"],
  ["raft", "raft.configuration"],
  ["autopilot-health", "autopilot.health"],
  ["schedulers", "agent.schedulers"],
  ["metrics", "metrics.read"],
  ["nodes", "nodes.list", { resources: true }],
  ["jobs", "jobs.list"],
  ["deployments", "deployments.list", { reverse: true }],
  ["evaluations", "evaluations.list", { reverse: true }],
  ["allocations", "allocations.list", { reverse: true }],
  ["host-volumes", "volumes.list", { type: "host" }],
];

/** The profiles of each agent, by the names of their files. */
const PROFILES = Object.entries({
  "resources.txt": "goroutine",
  "cpu.cpuprofile": "profile",
  "memory.heapprofile": "heap",
});

/**
 * Collects the files of a bundle. A failed request is recorded and does not stop the capture, because a bundle is
 * needed most when the region is damaged.
 */
export class Capture {
  readonly #context: Context;
  readonly #plan: Plan;
  readonly #bundle: Bundle;

  constructor(context: Context, plan: Plan, bundle: Bundle) {
    this.#context = context;
    this.#plan = plan;
    this.#bundle = bundle;
  }

  /** Runs for the duration of the plan, or until Ctrl-C. */
  async run(): Promise<void> {
    const { targets, durationMs } = this.#plan;
    const ended = new AbortController();
    // Each open request listens to one of these signals, and Node would warn of a leak beyond ten.
    setMaxListeners(0, ended.signal, this.#context.signal);
    const streams = [...targets.map((target) => this.#log(target, ended.signal)), this.#events(ended.signal)];
    await Promise.all([
      ...SETTINGS.map(([file, endpoint]) => this.#save(`cluster/${file}.json`, endpoint, {}, redactFreeForm)),
      ...targets.map((target) => this.#agent(target)),
      this.#intervals(),
      this.#pause(durationMs),
    ]);
    ended.abort();
    await Promise.all(streams);
  }

  async #intervals(): Promise<void> {
    const { nowMs, signal, namespace } = this.#context;
    const { durationMs, intervalMs } = this.#plan;
    const [startMs, common] = [nowMs(), { namespace: namespace || "*", per_page: ROWS_MAX }];
    for (let round = 0; !signal.aborted; round++) {
      const folder = `interval/${String(round).padStart(4, "0")}`;
      for (const [file, endpoint, query] of STATE)
        await this.#save(`${folder}/${file}.json`, endpoint, { ...common, ...query });
      const nextMs = Math.max(nowMs(), startMs + (round + 1) * intervalMs);
      if (nextMs > startMs + durationMs) return;
      await this.#pause(nextMs - nowMs());
    }
  }

  async #agent({ folder, query }: Target): Promise<void> {
    const { api, signal } = this.#context;
    await this.#save(`${folder}/agent-host.json`, "agent.host", query);
    for (const [file, id] of PROFILES) {
      const path = api.pathOf("agent.profile", {
        params: { id },
        query: { ...query, seconds: this.#plan.profileSeconds },
      });
      await this.#saveLines(`${folder}/${file}`, path, signal);
    }
  }

  #log({ folder, query }: Target, signal: AbortSignal): Promise<void> {
    const options = { ...query, plain: true, log_level: this.#plan.logLevel, tail: LATEST_LINES };
    return this.#saveLines(
      `${folder}/monitor.log`,
      this.#context.api.pathOf("agent.monitor", { query: options }),
      signal,
    );
  }

  async #events(signal: AbortSignal): Promise<void> {
    const { eventTopics, eventIndex: index, allowsStale: stale } = this.#plan;
    if (eventTopics.length === 0) return;
    const { api, namespace } = this.#context;
    const path = api.pathOf("events.stream", { query: { namespace: namespace || "*", index, stale } });
    const topics = eventTopics.map((topic) => `&topic=${encodeURIComponent(topic)}`).join("");
    await this.#saveLines("cluster/events.json", path + topics, signal, withoutPayloads);
  }

  async #save(name: string, endpoint: EndpointName, query: Query, redact = (json: string) => json): Promise<void> {
    const { api, signal } = this.#context;
    await this.#saveLines(
      name,
      api.pathOf(endpoint, { query: { ...query, stale: this.#plan.allowsStale } }),
      signal,
      redact,
    );
  }

  /** Saves an answer line by line, because a secret that is split between two chunks would not be recognized. */
  async #saveLines(name: string, path: string, signal: AbortSignal, redact = (line: string) => line): Promise<void> {
    const decoder = new StringDecoder();
    const save = (lines: readonly string[]): void =>
      this.#bundle.append(name, lines.map((line) => `${redact(line)}\n`).join(""));
    let rest = "";
    const onChunk = (bytes: Uint8Array): void => {
      const [first, ...others] = decoder.write(Buffer.from(bytes)).split("\n");
      const lines = [rest + first, ...others];
      rest = lines.pop() ?? "";
      if (lines.length > 0) save(lines);
    };
    const followed = await follow(this.#context, path, onChunk, signal);
    if (!followed.ok) this.#bundle.problems.set(name, messageWithHint(followed.failure));
    else if (rest !== "" && !signal.aborted) save([rest]);
  }

  #pause(delayMs: number): Promise<void> {
    return sleep(delayMs, undefined, { signal: this.#context.signal }).catch(() => undefined);
  }
}
