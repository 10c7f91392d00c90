import assert from "node:assert/strict";
import type { DistantRegion } from "#test/support";
import type { Testbed } from "./testbed.ts";

const INTERVAL_MS = 200;
/** Matches the failures that docs/failover.md describes. The status is 0 if the request went to the killed server. */
const INTERRUPTED = /^0 |No cluster leader|may or may not take effect/;

/**
 * Sends reads and writes to every region, including one that is cut off, without waiting for earlier answers. No
 * request is repeated. A request may fail only if it was under way while the leader of its own region was killed.
 */
export class LocalLoad {
  readonly #testbed: Testbed;
  readonly #findings: string[] = [];
  readonly #underWay = new Set<Promise<void>>();
  readonly #timer: NodeJS.Timeout;
  #ticks = 0;

  constructor(testbed: Testbed) {
    this.#testbed = testbed;
    this.#timer = setInterval(() => this.#tick(), INTERVAL_MS);
  }

  throwFindings(): void {
    const findings = this.#findings;
    assert.ok(findings.length === 0, `${findings[0]}; faults.log lists all ${findings.length} failed local requests`);
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#underWay);
  }

  #tick(): void {
    const isWrite = this.#ticks++ % 2 === 0;
    for (const region of this.#testbed.regions) {
      const sent = this.#send(region, isWrite).finally(() => this.#underWay.delete(sent));
      this.#underWay.add(sent);
    }
  }

  async #send(region: DistantRegion, isWrite: boolean): Promise<void> {
    const testbed = this.#testbed;
    const beganMs = performance.now();
    const { status, text } = await (isWrite
      ? testbed.ask(region, "/v1/var/load", { Items: { tick: String(this.#ticks) } })
      : testbed.ask(region, "/v1/nodes"));
    if (status === 200) return testbed.figures.count("successful local requests");
    const tookMs = Math.round(performance.now() - beganMs);
    const failure = `a ${isWrite ? "write" : "read"} in ${region.name} failed after ${tookMs} ms: ${status} ${text}`;
    testbed.note(failure);
    if (testbed.hasLostLeaderSince(region, beganMs) && INTERRUPTED.test(`${status} ${text}`))
      testbed.figures.count("local requests that a kill of their own leader interrupted");
    else this.#findings.push(failure);
  }
}
