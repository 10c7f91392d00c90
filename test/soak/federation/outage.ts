import assert from "node:assert/strict";
import { type AllocRow, type DistantRegion, scriptJob } from "#test/support";
import type { Journal } from "./journal.ts";
import type { Testbed } from "./testbed.ts";

const POLICY = "/v1/acl/policy/shared";
/**
 * The time limit for gossip to mark unreachable servers as failed. According to docs/regions.md, that takes up to four
 * minutes. The rest is a margin for a busy machine.
 */
const FAILED_MS = 420_000;

interface Members {
  readonly Members: readonly { readonly Status: string; readonly Tags: { readonly region: string } }[];
}

/** The checks that apply whenever a region is cut off, whatever the rollout does. `label` is unique in the trial. */
export class Outage {
  readonly #testbed: Testbed;
  readonly #journal: Journal;
  readonly #away: DistantRegion;
  readonly #label: string;
  /** The region that sends requests to the one that is away. */
  readonly #caller: DistantRegion;
  /**
   * Whether a server was killed while it forwarded the write. The write may then arrive late, because the kernel keeps
   * sending the data of a killed process.
   */
  #wasCallerKilled = false;

  constructor(testbed: Testbed, journal: Journal, away: DistantRegion, label: string) {
    this.#testbed = testbed;
    this.#journal = journal;
    this.#away = away;
    this.#label = label;
    this.#caller = testbed.anyExcept(away);
  }

  async checkWhileAway(): Promise<void> {
    const read = this.#testbed.timed("failure of a forwarded read", this.#forwardRead());
    await Promise.all([read, this.#forwardWrite(), this.#schedule(), this.#changePolicy()]);
  }

  /** Waits until every region has marked the servers on the other side of the cut as failed. */
  async lastUntilGossipNotices(): Promise<void> {
    const [testbed, away] = [this.#testbed, this.#away];
    const noticed = testbed.regions.map((region) =>
      testbed.until<Members>("the cut is noticed", region, { path: "/v1/agent/members", limitMs: FAILED_MS }, (list) =>
        list.Members.every(
          ({ Status, Tags }) => (Tags.region === away.name) === (region === away) || Status === "failed",
        ),
      ),
    );
    await testbed.timed("failure of the members in a long cut", Promise.all(noticed));
  }

  async checkAfterwards(): Promise<void> {
    const [testbed, away, caller] = [this.#testbed, this.#away, this.#caller];
    const reads = [this.#read(caller, away), this.#read(away, caller)];
    const copies = testbed.regions.map((region) => this.#hasPolicy(region));
    await Promise.all([
      testbed.timed("forwarding after a cut", Promise.all(reads)),
      testbed.timed("replication after a cut", Promise.all(copies)),
    ]);
  }

  /** Checks that the forwarded write has not arrived after the caller was told of its failure. */
  async checkNoLateWrite(): Promise<void> {
    if (this.#wasCallerKilled) return;
    const found = await this.#testbed.call<unknown[]>(this.#away, `/v1/vars?prefix=${this.#label}/`);
    assert.deepEqual(found, [], `a write to ${this.#away.name} took effect after it had failed`);
  }

  #read(from: DistantRegion, to: DistantRegion): Promise<unknown> {
    return this.#testbed.call(from, `/v1/nodes?region=${to.name}`);
  }

  async #forwardRead(): Promise<void> {
    const { text } = await this.#forward("/v1/nodes");
    assert.match(text, /No path to region/);
  }

  async #forwardWrite(): Promise<void> {
    const { text } = await this.#forward(`/v1/var/${this.#label}/write`, { Items: { is: "late" } });
    assert.match(text, /No path to region|may or may not take effect/);
  }

  /** Sends a request through the caller to the region that is away. Repeats it if the forwarding server is killed. */
  async #forward(path: string, body?: object): Promise<{ text: string }> {
    const beganMs = performance.now();
    const answer = await this.#testbed.ask(this.#caller, `${path}?region=${this.#away.name}`, body);
    const isInterrupted = answer.status === 0 && this.#testbed.hasLostLeaderSince(this.#caller, beganMs);
    this.#wasCallerKilled ||= isInterrupted && body !== undefined;
    return isInterrupted ? this.#forward(path, body) : answer;
  }

  async #schedule(): Promise<void> {
    const [testbed, away, id] = [this.#testbed, this.#away, this.#label];
    await testbed.call(away, "/v1/jobs", scriptJob(id, this.#journal.commandFor(id), { type: "batch" }));
    const isComplete = (rows: AllocRow[]): boolean => rows.some((row) => row.ClientStatus === "complete");
    await testbed.until("a new job completes", away, { path: `/v1/job/${id}/allocations` }, isComplete);
    assert.deepEqual(this.#journal.linesOf(id), [`${away.name} 0`]);
  }

  /** Changes a policy in the authority. The regions on its side of the cut must get the change. */
  async #changePolicy(): Promise<void> {
    const [testbed, away] = [this.#testbed, this.#away];
    const policy = { Name: "shared", Description: this.#label, Rules: 'node { policy = "read" }' };
    await testbed.call(testbed.authority, POLICY, policy);
    if (away !== testbed.authority) await Promise.all(testbed.except(away).map((region) => this.#hasPolicy(region)));
  }

  #hasPolicy(region: DistantRegion): Promise<unknown> {
    const isCurrent = ({ Description }: { Description: string }): boolean => Description === this.#label;
    return this.#testbed.until("the policy is current", region, { path: POLICY }, isCurrent);
  }
}
