import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "#core/base";
import { type AgentProcess, type RegionServer, scriptJob, type ServerRegion, until } from "#test/support";

const LANES = 3;
const ROUNDS_PER_STEP = 3;
const ROUND_PAUSE_MS = 50;
const RETRY_PAUSE_MS = 250;

/**
 * Writes and reads numbered variables and jobs through random servers, including one that is down. A request that fails
 * is sent once more, to a server that is in service, as a load balancer would do. A second failure fails the trial.
 */
export class UpgradeLoad {
  /** The names of the variables and jobs whose writes were acknowledged. */
  readonly names: string[] = [];
  requests = 0;
  retries = 0;
  /** The server that is being restarted. */
  outOfService: RegionServer | undefined;
  readonly #region: ServerRegion;
  readonly #random: Prng;
  readonly #lanes = Array.from({ length: LANES }, (_, number) => ({ number, rounds: 0 }));
  readonly #running: Promise<unknown>;
  #isStopped = false;

  constructor(region: ServerRegion, random: Prng) {
    this.#region = region;
    this.#random = random;
    this.#running = Promise.all(this.#lanes.map((lane) => this.#run(lane)));
    // `progress` and `stop` report the failure.
    this.#running.catch(() => (this.#isStopped = true));
  }

  /** Waits until every lane has advanced, so that no request meets two disturbances. */
  async progress(): Promise<void> {
    const hasAdvanced = this.#lanes.map((lane) => {
      const wanted = lane.rounds + ROUNDS_PER_STEP;
      return () => lane.rounds >= wanted;
    });
    await until("more requests", () => this.#isStopped || hasAdvanced.every((check) => check()));
    if (this.#isStopped) await this.#running;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(lane: { readonly number: number; rounds: number }): Promise<void> {
    for (; !this.#isStopped; lane.rounds++) {
      const name = `load-${lane.number}-${lane.rounds}`;
      await this.#send(`/v1/var/${name}`, { Items: { name } });
      await this.#send("/v1/jobs", scriptJob(name, "true", { count: 0 }));
      assert.deepEqual((await this.#send<{ Items: unknown }>(`/v1/var/${name}`)).Items, { name });
      this.names.push(name);
      await sleep(ROUND_PAUSE_MS);
    }
  }

  async #send<T>(path: string, body?: unknown): Promise<T> {
    const { servers } = this.#region;
    this.requests++;
    try {
      return await this.#anyOf(servers).call<T>(path, body);
    } catch (first) {
      this.retries++;
      await sleep(RETRY_PAUSE_MS);
      return this.#anyOf(servers.filter((server) => server !== this.outOfService))
        .call<T>(path, body)
        .catch((second: unknown) => assert.fail(`${path} failed twice: ${String(first)}; ${String(second)}`));
    }
  }

  #anyOf(servers: readonly RegionServer[]): AgentProcess {
    return (servers[this.#random.below(servers.length)] as RegionServer).agent;
  }
}
