import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "#core/base";
import { type RegionServer, type ServerRegion, until } from "#test/support";

const WRITERS = 4;
const WRITE_PAUSE_MS = 25;
const WRITE_TIMEOUT_MS = 3000;

/** Writes new variables through random servers, and remembers which writes were acknowledged. */
export class RegionLoad {
  readonly acknowledged: { readonly path: string; readonly sentMs: number; readonly answeredMs: number }[] = [];
  /** The server that is paused. Writers would only wait for it. */
  avoided: RegionServer | undefined;
  readonly #writers: Promise<void>[];
  #isStopped = false;
  #sent = 0;

  constructor(region: ServerRegion, random: Prng) {
    this.#writers = Array.from({ length: WRITERS }, () => this.#keepWriting(region, random));
  }

  /** Waits until a write that was sent after `sinceMs` has succeeded. */
  nextWrite(sinceMs = performance.now()): Promise<RegionLoad["acknowledged"][number]> {
    return until("the next write", () => this.acknowledged.find(({ sentMs }) => sentMs > sinceMs));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  async checkNothingIsLost({ agent }: RegionServer): Promise<void> {
    const listed = await until("the variables", () =>
      agent.call<{ Path: string }[]>("/v1/vars").catch(() => undefined),
    );
    const paths = new Set(listed.map(({ Path }) => Path));
    const lost = this.acknowledged.filter(({ path }) => !paths.has(path));
    assert.deepEqual(lost, [], "acknowledged writes are lost");
  }

  async #keepWriting(region: ServerRegion, random: Prng): Promise<void> {
    while (!this.#isStopped) {
      const servers = region.running.filter((server) => server !== this.avoided);
      const server = servers[random.below(Math.max(1, servers.length))];
      if (server) await this.#write(server).catch(() => undefined);
      await sleep(WRITE_PAUSE_MS);
    }
  }

  async #write({ address }: RegionServer): Promise<void> {
    const [path, sentMs] = [`load/${this.#sent++}`, performance.now()];
    const [body, signal] = [JSON.stringify({ Items: { path } }), AbortSignal.timeout(WRITE_TIMEOUT_MS)];
    const answer = await fetch(`${address}/v1/var/${path}`, { method: "PUT", body, signal });
    if (answer.ok) this.acknowledged.push({ path, sentMs, answeredMs: performance.now() });
    await answer.arrayBuffer();
  }
}
