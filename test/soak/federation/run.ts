import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { DistantRegion } from "#test/support";
import type { Journal } from "./journal.ts";
import { Outage } from "./outage.ts";
import { type Kill, type Phase, type Plan, planOf } from "./plan.ts";
import { Rollout } from "./rollout.ts";
import type { Testbed } from "./testbed.ts";

/** The steps that advance and check the rollout during and after one cut. */
interface Steps {
  /** Runs while the region is away. */
  readonly during: () => Promise<unknown>;
  /** Runs just before the cut heals, and checks that nothing that depends on the absent region has happened. */
  readonly atEnd: () => Promise<unknown>;
  readonly afterwards: () => Promise<unknown>;
}

/** One rollout through all regions, with a cut in each phase. docs/multiregion.md describes the expected outcomes. */
export class Run {
  readonly #testbed: Testbed;
  readonly #journal: Journal;
  readonly #plan: Plan;
  readonly #name: string;
  readonly #outages: Outage[] = [];
  #rollout: Rollout;

  constructor(testbed: Testbed, journal: Journal, round: number) {
    this.#testbed = testbed;
    this.#journal = journal;
    this.#plan = planOf(testbed, round);
    this.#name = `run-${round}`;
    this.#rollout = new Rollout(testbed, journal, this.#name, this.#plan.order);
  }

  /** Returns the version of the job. `previous` is the version of the run before, or -1. */
  async perform(previous: number): Promise<number> {
    const { order, coordinator, submission, failing, phases } = this.#plan;
    const [first, ...turns] = phases as [Phase, ...Phase[]];
    const names = order.map(({ name }) => name).join(", ");
    this.#testbed.note(`${this.#name}: ${names}; submitted in ${coordinator.name}; ${submission}`);
    await this.#begin(first, previous);
    for (const [position, phase] of turns.entries()) await this.#turn(phase, position);
    for (const region of order) await this.#rollout.reaches(region, failing ? "failed" : "successful");
    await this.#testbed.recovered();
    await this.#rollout.checkNoneAfter(this.#rollout.version);
    this.#rollout.checkTurns(order.slice(0, turns.length));
    this.#journal.checkNothingStartedTwice();
    for (const outage of this.#outages) await outage.checkNoLateWrite();
    this.#testbed.figures.count(failing ? "rollouts that failed as planned" : "successful rollouts");
    return this.#rollout.version;
  }

  /**
   * Runs the submission phase. A job that is submitted during a cut must be refused. If the cut begins just after the
   * submission, either outcome is correct.
   */
  async #begin(phase: Phase, previous: number): Promise<void> {
    const { coordinator, submission, cutDelayMs } = this.#plan;
    const rollout = this.#rollout;
    const afterwards = (): Promise<void> => this.#submit(previous);
    this.#countCut(phase.away, "at the start");
    if (submission === "cut amid it") {
      const sent = rollout.trySubmit(coordinator);
      await Promise.race([sent, sleep(cutDelayMs)]);
      return this.#cut(phase, { during: () => sent, atEnd: async () => undefined, afterwards });
    }
    const during = async (): Promise<void> =>
      assert.notEqual((await rollout.trySubmit(coordinator)).status, 200, "a job was accepted during a cut");
    await this.#cut(phase, { during, atEnd: () => rollout.checkNoneAfter(previous), afterwards });
  }

  async #submit(previous: number): Promise<void> {
    const { coordinator, submission, order } = this.#plan;
    const [testbed, own] = [this.#testbed, this.#rollout];
    const other = testbed.anyExcept(coordinator);
    const second = submission === "rivals" ? new Rollout(testbed, this.#journal, `${this.#name}-rival`, order) : own;
    await Promise.all([own.submit(coordinator), submission !== "cut amid it" && second.submit(other)]);
    await own.identify(coordinator);
    if (second !== own) await second.identify(other);
    this.#rollout = second.version > own.version ? second : own;
    assert.ok(this.#rollout.version > previous, "an accepted job has no rollout");
    testbed.figures.count(`submissions (${submission})`);
    await this.#rollout.runsIn(order[0] as DistantRegion);
  }

  /** Ends the turn of a region during a cut. Only the regions on its side of the cut may react before the healing. */
  async #turn(phase: Phase, position: number): Promise<void> {
    const { order, failing } = this.#plan;
    const [rollout, { away }] = [this.#rollout, phase];
    const [current, next] = [order[position] as DistantRegion, order[position + 1]];
    const isInformed = (region: DistantRegion): boolean => region === current || (away !== region && away !== current);
    const react = async (region: DistantRegion): Promise<unknown> => {
      if (current === failing) return rollout.reaches(region, "failed");
      if (!next) return rollout.reaches(region, "successful");
      return region === next && rollout.runsIn(next);
    };
    const stay = (region: DistantRegion): Promise<unknown> =>
      rollout.reaches(region, order.indexOf(region) < position ? "blocked" : "pending");
    this.#countCut(
      away,
      away === current ? "in its turn" : `${order.indexOf(away) < position ? "after" : "before"} its turn`,
    );
    await this.#cut(phase, {
      during: async () => {
        await rollout.endTurn(current, current !== failing);
        await Promise.all(order.filter(isInformed).map(react));
      },
      atEnd: () => Promise.all(order.filter((region) => !isInformed(region)).map(stay)),
      afterwards: () => this.#testbed.timed("rollout after a cut", Promise.all(order.map(react))),
    });
  }

  async #cut({ away, isLong, kills }: Phase, steps: Steps): Promise<void> {
    const testbed = this.#testbed;
    const outage = new Outage(testbed, this.#journal, away, `${this.#name}-cut-${this.#outages.length}`);
    this.#outages.push(outage);
    await testbed.cutOff(away);
    await Promise.all([steps.during(), outage.checkWhileAway(), this.#kill(kills, "cut")]);
    if (isLong) await outage.lastUntilGossipNotices();
    await steps.atEnd();
    await testbed.heal();
    const killed = this.#kill(kills, "healing");
    const merged = isLong && killed.then(() => testbed.timed("merge after a long cut", testbed.recovered()));
    await Promise.all([steps.afterwards(), outage.checkAfterwards(), killed, merged]);
  }

  async #kill(kills: readonly Kill[], moment: Kill["after"]): Promise<void> {
    const kill = async ({ region, isSilent, delayMs }: Kill): Promise<void> => {
      await sleep(delayMs);
      await this.#testbed.killLeader(region, isSilent);
    };
    await Promise.all(kills.filter(({ after }) => after === moment).map(kill));
  }

  #countCut(away: DistantRegion, when: string): void {
    const { figures, authority } = this.#testbed;
    figures.count(`cuts of a region ${when}`);
    if (away === this.#plan.coordinator) figures.count("cuts of the coordinator");
    if (away === authority) figures.count("cuts of the authority");
  }
}
