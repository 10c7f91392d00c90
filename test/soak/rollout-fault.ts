import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "#core/base";
import { type Instance, ThreeNodes, until, WebJob } from "#test/support";
import type { Fault } from "./fault.ts";

/**
 * The heartbeat grace period. It is so long that no node counts as down while its agent restarts, so any extra
 * replacement of an allocation is a bug.
 */
const GRACE_SECONDS = 300;
/** Each kill is delayed by a random time up to this long, so that it interrupts different writes. */
const JITTER_MS = 300;
const ROLLOUT_MS = 180_000;

export const killedInRollout: Fault = {
  name: "rollout",
  what: "Agents are killed ten times, in every phase of a good and a bad rollout. Both end correctly, and no task starts twice.",
  async run({ folder, random, afterwards }) {
    const region = new ThreeNodes(folder);
    afterwards(() => region.stop());
    await region.start(GRACE_SECONDS);
    await new Rollouts(region, random).run();
  },
};

/**
 * Rolls out a service and a system job together. Their instances stay unhealthy until the trial lets their checks pass,
 * so no phase is missed.
 */
class Rollouts {
  readonly #region: ThreeNodes;
  readonly #random: Prng;
  readonly #web: WebJob;
  readonly #daemon: WebJob;

  constructor(region: ThreeNodes, random: Prng) {
    this.#region = region;
    this.#random = random;
    this.#web = new WebJob(region, "web");
    this.#daemon = new WebJob(region, "daemon", "system");
  }

  async run(): Promise<void> {
    await this.#register("first", 0);
    await this.#untilEnded("first", ["successful"]);
    await this.#goodVersion();
    await this.#badVersion();
    const starts = readFileSync(this.#path("starts"), "utf8").trim().split("\n");
    assert.equal(new Set(starts).size, starts.length, "a task was started twice");
  }

  async #goodVersion(): Promise<void> {
    this.#create("hold-good");
    await this.#register("good", 1);
    await this.#kill("the version is registered");
    const canary = await this.#next(1);
    await this.#kill("the canary starts", canary);
    await this.#pass(canary);
    await this.#kill("the canary waits for its promotion", canary);
    assert.deepEqual(await this.#versions(), [0, 0, 0, 1]);
    await this.#promote();
    await this.#kill("the canary is promoted", canary);
    const second = await this.#next(1);
    await this.#kill("an old instance is replaced", second);
    assert.deepEqual(await this.#versions(), [0, 1, 1]);
    await this.#pass(second);
    const last = await this.#next(1);
    rmSync(this.#path("hold-good"));
    await this.#kill("the last instance becomes healthy", last);
    await this.#untilEnded("good", ["successful", "successful"]);
  }

  async #badVersion(): Promise<void> {
    this.#create("hold-bad");
    await this.#register("bad", 0);
    const bad = await this.#next(2);
    await this.#kill("a bad instance starts", bad);
    assert.deepEqual(await this.#versions(), [1, 1, 2]);
    this.#create("hold-good");
    this.#create("crash-bad");
    await this.#kill("the bad instance fails", bad);
    const restored = await this.#next(3);
    await this.#kill("the job is reverted", restored);
    rmSync(this.#path("hold-good"));
    await this.#kill("the revert ends", restored);
    await this.#untilEnded("good", ["successful", "successful", "failed", "successful"]);
  }

  /** Kills the server, the client of the instance, or both, and starts them again. */
  async #kill(phase: string, instance?: Instance): Promise<void> {
    const choices = instance ? [["server"], [instance.NodeName], ["server", instance.NodeName]] : [["server"]];
    const names = choices[this.#random.below(choices.length)] as string[];
    await sleep(this.#random.below(JITTER_MS));
    writeFileSync(this.#path("kills.log"), `${new Date().toISOString()} ${phase}: ${names.join()}\n`, { flag: "a" });
    await Promise.all(names.map((name) => this.#region.kill(name)));
    await Promise.all(names.map((name) => this.#region.startAgent(name)));
  }

  async #register(release: string, canary: number): Promise<void> {
    await this.#daemon.register({ release });
    await this.#web.register({ release, canary });
  }

  async #promote(): Promise<void> {
    const { server } = this.#region;
    const { ID } = await server.call<{ ID: string }>("/v1/job/web/deployment");
    await server.call(`/v1/deployment/promote/${ID}`, { DeploymentID: ID, All: true });
  }

  /** Waits until the version has an instance that is not healthy yet, and returns that instance. */
  #next(version: number): Promise<Instance> {
    return until(`version ${version} gets its next instance`, async () => {
      const all = await this.#region.instances("web");
      const fresh = all.filter((each) => each.JobVersion === version && !each.DeploymentStatus?.Healthy);
      assert.ok(fresh.length <= 1, "the rollout has exceeded max_parallel");
      return fresh[0];
    });
  }

  async #pass({ ID }: Instance): Promise<void> {
    this.#create(`pass-${ID}`);
    await until("the instance is healthy", async () =>
      (await this.#region.instances("web")).some((each) => each.ID === ID && each.DeploymentStatus?.Healthy),
    );
  }

  async #versions(): Promise<number[]> {
    return (await this.#region.instances("web"))
      .map(({ JobVersion }) => JobVersion)
      .sort((left, right) => left - right);
  }

  async #untilEnded(release: string, expected: readonly string[]): Promise<void> {
    for (const job of [this.#web, this.#daemon]) {
      const ended = async (): Promise<string[] | false> => {
        const statuses = await this.#region.deployments(job.id);
        return statuses.length >= expected.length && !statuses.includes("running") && statuses;
      };
      assert.deepEqual(await until(`the rollout of ${job.id} ends`, ended, ROLLOUT_MS), expected);
      await job.untilServing(release, release, release);
    }
  }

  #create(name: string): void {
    writeFileSync(this.#path(name), "");
  }

  #path(name: string): string {
    return join(this.#region.folder, name);
  }
}
