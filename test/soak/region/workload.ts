import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "#core/base";
import { type RegionServer, type ServerRegion, until } from "#test/support";
import type { Trial } from "../fault.ts";
import { oneOf } from "./choices.ts";
import { History } from "./history.ts";
import { ask, checkFailure, readJson } from "./requests.ts";

const HISTORY_MS = 60_000;
/**
 * The number of operations in one burst. They all use the same variable, so that they overlap even under light load.
 */
const BURST_OPERATIONS = 4;
const BURST_PAUSE_MAX_MS = 2400;
/**
 * The maximum number of open requests to one server. The checker's work grows exponentially with the number of
 * overlapping operations.
 */
const OPEN_PER_SERVER_MAX = 4;

/**
 * Sends requests to random servers, including paused and isolated ones. It records the operations in histories of one
 * minute, and checks that each history is linearizable. It also writes variables that are never overwritten, so that
 * the loss of any of them shows at the end.
 */
export class Workload {
  readonly #region: ServerRegion;
  readonly #trial: Trial;
  readonly #random: Prng;
  readonly #acknowledged: string[] = [];
  readonly #open = new Map<Promise<unknown>, RegionServer>();
  readonly #errors: unknown[] = [];
  #running: Promise<unknown> | undefined;
  #history: History | undefined;
  #isStopped = false;
  #sent = 0;

  constructor(region: ServerRegion, trial: Trial) {
    this.#region = region;
    this.#trial = trial;
    // The workload has its own random source. The number of requests depends on timing, and must not change which
    // faults a seed chooses.
    this.#random = new Prng(trial.random.next());
  }

  start(): void {
    this.#running = this.#recordHistories();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  throwFindings(): void {
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  /** Writes a new variable, and returns its path if the write is acknowledged. */
  async tryWrite(server: RegionServer): Promise<string | undefined> {
    const path = `kept/${this.#sent++}-once`;
    const answer = await ask(server, `/v1/var/${path}`, { Items: { path } });
    if (answer.status !== 200) {
      checkFailure(server, answer);
      return undefined;
    }
    this.#acknowledged.push(path);
    return path;
  }

  /** Writes a new variable through random servers of `among` until one acknowledges it. Returns its path. */
  write(among = this.#region.running): Promise<string> {
    const names = among.map(({ name }) => name).join(" or ");
    return until(`a write through ${names}`, () => this.tryWrite(oneOf(this.#random, among)));
  }

  /** Starts several requests at once. A fault calls this so that it strikes while requests are under way. */
  burst(): void {
    const history = this.#history;
    if (!history) return;
    const key = oneOf(this.#random, history.keys);
    this.#send((server) => this.tryWrite(server));
    for (let sent = 0; sent < BURST_OPERATIONS; sent++) this.#send((server) => this.#operate(history, server, key));
  }

  async checkNothingIsLost(): Promise<void> {
    const listed = await readJson<{ Path: string }[]>(await this.#region.leader(), "/v1/vars?prefix=kept");
    const paths = new Set(listed.map(({ Path }) => Path));
    const lost = this.#acknowledged.filter((path) => !paths.has(path));
    assert.deepEqual(lost, [], "acknowledged writes are lost");
    this.#trial.figures.count("writes kept", this.#acknowledged.length);
  }

  async #recordHistories(): Promise<void> {
    const checks: Promise<unknown>[] = [];
    while (!this.#isStopped) {
      const history = (this.#history = new History(`history-${checks.length}`));
      const endMs = performance.now() + HISTORY_MS;
      while (!this.#isStopped && performance.now() < endMs) {
        this.burst();
        await sleep(this.#random.below(BURST_PAUSE_MAX_MS));
      }
      checks.push(this.#noteFinding(this.#conclude(history, performance.now() >= endMs)));
    }
    await Promise.all(checks);
  }

  async #conclude(history: History, hasFullLength: boolean): Promise<void> {
    const { folder, figures } = this.#trial;
    await Promise.all(this.#open.keys());
    const anyServer = (): RegionServer => oneOf(this.#random, this.#region.servers);
    for (const key of history.keys)
      await until(`the last read of ${key}`, () => history.read(anyServer(), key, "consistent"), 2 * HISTORY_MS);
    history.check(folder);
    figures.count("answered operations in histories", history.answeredCount);
    if (hasFullLength) figures.count("linearizable histories of 60 s");
  }

  #operate(history: History, server: RegionServer, key: string): Promise<unknown> {
    const kind = this.#random.below(4);
    if (kind === 0) return history.write(server, key);
    if (kind === 1) return history.checkAndSet(server, key);
    return history.read(server, key, kind === 2 ? "default" : oneOf(this.#random, ["consistent", "stale"] as const));
  }

  #send(request: (server: RegionServer) => Promise<unknown>): void {
    const busy = [...this.#open.values()];
    const free = this.#region.servers.filter(
      (one) => busy.filter((other) => other === one).length < OPEN_PER_SERVER_MAX,
    );
    if (free.length === 0) return;
    const server = oneOf(this.#random, free);
    const sent: Promise<unknown> = this.#noteFinding(request(server)).then(() => this.#open.delete(sent));
    this.#open.set(sent, server);
  }

  #noteFinding(work: Promise<unknown>): Promise<unknown> {
    return work.catch((error: unknown) => this.#errors.push(error));
  }
}
