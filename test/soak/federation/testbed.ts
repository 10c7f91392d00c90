import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "#core/base";
import { type Cut, type DistantRegion, DistantRegions, type RegionServer, rootComponents, until } from "#test/support";
import { Skip, type Trial } from "../fault.ts";
import type { Figures } from "../figures.ts";
import { oneOf } from "../region/choices.ts";
import { type Answer, ask } from "../region/requests.ts";
import { checkAlive } from "../region/testbed.ts";

/** The time limit for an answer. A submission asks each region twice, and waits up to ten seconds each time. */
const ANSWER_MS = 30_000;
const POLL_MS = 200;

/** The kill of a leader. `endedMs` is Infinity until the process has exited. */
interface Kill {
  readonly region: DistantRegion;
  endedMs: number;
}

/** Three distant regions, with the means to ask and to disturb them. */
export class Testbed {
  readonly regions: readonly DistantRegion[];
  readonly authority: DistantRegion;
  readonly folder: string;
  readonly random: Prng;
  readonly figures: Figures;
  readonly #distant: DistantRegions;
  readonly #kills: Kill[] = [];
  readonly #restarts: Promise<void>[] = [];
  /** The servers that have been killed, and do not answer again yet. */
  readonly #down = new Set<RegionServer>();
  /** The servers whose machines seem to be switched off. */
  readonly #silent = new Set<RegionServer>();
  #away: DistantRegion | undefined;
  #cutting = Promise.resolve();
  #requests = 0;

  private constructor(distant: DistantRegions, { folder, random, figures }: Trial) {
    this.#distant = distant;
    this.regions = distant.regions;
    this.authority = distant.authority;
    this.folder = folder;
    this.random = random;
    this.figures = figures;
  }

  static async start(trial: Trial): Promise<Testbed> {
    const { PROGRAMS } = DistantRegions;
    if (!rootComponents(...PROGRAMS)) throw new Skip(`this trial needs root and ${PROGRAMS.join(", ")}`);
    const distant = new DistantRegions(trial.folder, { names: ["eu", "us", "ap"], clients: 2 });
    trial.afterwards(() => distant.close());
    await distant.start();
    const testbed = new Testbed(distant, trial);
    await testbed.recovered();
    return testbed;
  }

  /** Notes an event in `faults.log`, for comparison with the logs of the agents. */
  note(text: string): void {
    appendFileSync(join(this.folder, "faults.log"), `${new Date().toISOString()} ${text}\n`);
  }

  /** Records the time until the work is done. */
  async timed(figure: string, work: Promise<unknown>): Promise<void> {
    const beganMs = performance.now();
    await work;
    const tookMs = performance.now() - beganMs;
    this.figures.time(figure, tookMs);
    this.note(`${figure}: ${Math.round(tookMs)} ms`);
  }

  except(excluded: DistantRegion): DistantRegion[] {
    return this.regions.filter((region) => region !== excluded);
  }

  anyExcept(excluded: DistantRegion): DistantRegion {
    return oneOf(this.random, this.except(excluded));
  }

  /** Sends a request once. The running servers of the region take turns, as they would behind a load balancer. */
  ask(region: DistantRegion, path: string, body?: object): Promise<Answer> {
    const servers = region.servers.filter((server) => !this.#down.has(server));
    return this.#askServer(servers[this.#requests++ % servers.length] as RegionServer, path, body);
  }

  /** Repeats a request until it succeeds, and its answer is the wanted one. */
  async until<T>(
    what: string,
    region: DistantRegion,
    { path, body, limitMs }: { readonly path: string; readonly body?: object; readonly limitMs?: number },
    isWanted: (answer: T) => boolean = () => true,
  ): Promise<T> {
    let last: Answer | undefined;
    const look = async (): Promise<{ value: T } | false> => {
      last = await this.ask(region, path, body);
      if (last.status !== 200) return false;
      const value = JSON.parse(last.text || "null") as T;
      return isWanted(value) && { value };
    };
    const { value } = await until(`${what} in ${region.name}`, look, limitMs, POLL_MS).catch((error: Error) => {
      throw new Error(`${error.message}\nthe last answer was ${last?.status} ${last?.text.slice(0, 2000)}`);
    });
    return value;
  }

  /** Repeats a request until it succeeds. */
  call<T>(region: DistantRegion, path: string, body?: object): Promise<T> {
    return this.until(`an answer to ${path}`, region, { path, ...(body && { body }) });
  }

  /** Silently drops all packets between this region and the others. */
  cutOff(region: DistantRegion): Promise<void> {
    this.note(`${region.name} is cut off`);
    this.#away = region;
    return this.#applyCuts();
  }

  heal(): Promise<void> {
    this.note(`${this.#away?.name} is back`);
    this.#away = undefined;
    return this.#applyCuts();
  }

  /**
   * Kills the leader of a region, and begins its restart when there is a new one. After a silent kill, which resembles a
   * power failure, the other agents get no packet from its machine, not even a reset.
   */
  async killLeader(region: DistantRegion, isSilent: boolean): Promise<void> {
    const leader = await region.leader();
    checkAlive(leader);
    const figure = isSilent ? "silent kills of leaders" : "kills of leaders";
    this.figures.count(figure);
    this.note(`${figure}: ${region.name} ${leader.name}`);
    const kill = { region, endedMs: Infinity };
    this.#kills.push(kill);
    this.#down.add(leader);
    if (isSilent) await this.#silence(leader);
    await leader.kill();
    kill.endedMs = performance.now();
    await region.leader();
    if (isSilent) await this.#reachAround(region);
    if (this.#silent.delete(leader)) await this.#applyCuts();
    const restart = this.#restart(leader);
    // The failure is reported by `recovered`.
    restart.catch(() => undefined);
    this.#restarts.push(restart);
  }

  /** Whether the region's leader was killed at some point between this time and now. */
  hasLostLeaderSince(region: DistantRegion, sinceMs: number): boolean {
    return this.#kills.some((kill) => kill.region === region && kill.endedMs >= sinceMs);
  }

  /** Waits until every server considers all nine servers alive. */
  async recovered(): Promise<void> {
    await Promise.all(this.#restarts);
    const servers = this.regions.flatMap((region) => region.servers);
    for (const server of servers)
      await until(`${server.dataDir} sees all servers`, async () => {
        checkAlive(server);
        const { status, text } = await this.#askServer(server, "/v1/agent/members");
        const members = status === 200 ? (JSON.parse(text) as { Members: { Status: string }[] }).Members : [];
        return members.filter(({ Status }) => Status === "alive").length === servers.length || sleep(POLL_MS, false);
      });
    for (const { name, clients } of this.regions)
      for (const { isAlive, output } of clients) assert.ok(isAlive, `a client of ${name} has stopped\n${output}`);
  }

  async #restart(server: RegionServer): Promise<void> {
    await server.start();
    const answers = async (): Promise<boolean> => (await this.#askServer(server, "/v1/jobs")).status === 200;
    await until(`${server.dataDir} answers`, answers);
    this.#down.delete(server);
  }

  /** Checks that the connected regions find the surviving servers while the machine of the old leader is silent. */
  async #reachAround(region: DistantRegion): Promise<void> {
    const callers = this.#away === region ? [] : this.except(region).filter((other) => other !== this.#away);
    const path = `/v1/jobs?region=${region.name}`;
    const reads = callers.map((caller) => this.call(caller, path));
    if (reads.length > 0) await this.timed("forwarded read after a silent kill and the election", Promise.all(reads));
  }

  #askServer({ address }: RegionServer, path: string, body?: object): Promise<Answer> {
    return ask({ address, token: this.#distant.token }, path, body, ANSWER_MS);
  }

  #silence(server: RegionServer): Promise<void> {
    this.#silent.add(server);
    return this.#applyCuts();
  }

  #applyCuts(): Promise<void> {
    const hosts = this.regions.flatMap((region) => region.hosts);
    const silences = [...this.#silent].flatMap(({ host }): Cut[] => hosts.map((to) => ({ from: host, to })));
    const cuts = [...silences, ...(this.#away ? this.#distant.linksOf(this.#away) : [])];
    this.#cutting = this.#cutting.then(() => this.#distant.network.cut(cuts));
    return this.#cutting;
  }
}
