import { AnswerSchemas } from "./answer-schemas.ts";
import { Findings } from "./findings.ts";
import { RequestGenerator } from "./generator.ts";
import { Wire } from "./wire.ts";
import { World } from "./world.ts";

/** Each round has a new server and the next seed. Rounds with odd seeds have access control. */
const REQUESTS_PER_ROUND = 250_000;
const REQUESTS_PER_REFRESH = 5000;
const CONNECTIONS = 48;
/** The fuzzer hangs up after this time on a request that may block, and after `ANSWER_MS` on any other. */
const PATIENCE_MS = 20;
const ANSWER_MS = 60_000;
const REUSABLE = /connection: keep-alive/i;

export interface FuzzOptions {
  readonly count: number;
  readonly seed: number;
  readonly write: (text: string) => void;
}

/** Sends generated requests to real servers, and returns what their answers have shown. */
export async function fuzzRequests({ count, seed, write }: FuzzOptions): Promise<Findings> {
  const schemas = await AnswerSchemas.load();
  const findings = new Findings(schemas);
  for (let [left, next] = [count, seed]; left > 0; left -= REQUESTS_PER_ROUND, next++) {
    // The seed is printed first, because a crash of the server ends this process too.
    write(
      `${Math.round(process.uptime())} s: round with seed ${next}, ${left} requests to go, ${findings.faults.size} findings\n`,
    );
    const world = await World.open(next % 2 === 1);
    try {
      await new Round(world, new RequestGenerator(next, world, schemas), findings, next).run(
        Math.min(left, REQUESTS_PER_ROUND),
      );
    } finally {
      for (const error of world.agent.errors) findings.add(`the log says: ${error}`, `seed ${next}`);
      await world.close();
    }
  }
  return findings;
}

class Round {
  readonly #world: World;
  readonly #generator: RequestGenerator;
  readonly #findings: Findings;
  readonly #seed: number;
  /** The connections that wait for an answer, with the number of the tick at which each is given up. */
  readonly #waiting: ({ readonly wire: Wire; readonly endTick: number } | undefined)[] = [];
  #tick = 0;
  #left = 0;

  constructor(world: World, generator: RequestGenerator, findings: Findings, seed: number) {
    this.#world = world;
    this.#generator = generator;
    this.#findings = findings;
    this.#seed = seed;
  }

  async run(count: number): Promise<void> {
    const ticks = setInterval(() => this.#hangUp(), PATIENCE_MS / 2);
    this.#left = count;
    try {
      await Promise.all(Array.from({ length: CONNECTIONS }, (_, lane) => this.#send(lane)));
      await this.#world.refresh();
    } finally {
      this.#left = 0;
      clearInterval(ticks);
    }
  }

  async #send(lane: number): Promise<void> {
    let wire: Wire | undefined;
    while (this.#left > 0) {
      if (--this.#left % REQUESTS_PER_REFRESH === REQUESTS_PER_REFRESH / 2) await this.#world.refresh();
      if (!wire || wire.destroyed) wire = new Wire(this.#world.server, `lane ${lane}`);
      const request = this.#generator.next();
      this.#waiting[lane] = {
        wire,
        endTick: this.#tick + (2 * (request.mayWait ? PATIENCE_MS : ANSWER_MS)) / PATIENCE_MS,
      };
      const answer = await wire.exchange(request.head, request.body);
      this.#waiting[lane] = undefined;
      this.#findings.judge(request, answer, this.#seed);
      // After hostile headers, the server may still expect a body, and would read the next request as that body.
      if (!request.isFramed || !REUSABLE.test(answer.head)) wire.destroy();
    }
    wire?.destroy();
  }

  #hangUp(): void {
    this.#tick++;
    for (const each of this.#waiting) if (each && each.endTick <= this.#tick) each.wire.destroy();
  }
}
