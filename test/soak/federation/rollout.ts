import assert from "node:assert/strict";
import { type AllocRow, type DistantRegion, scriptJob, until } from "#test/support";
import type { Answer } from "../region/requests.ts";
import type { Journal } from "./journal.ts";
import type { Testbed } from "./testbed.ts";

const COUNT = 2;
const HOUR_NS = 3600e9;
/** The job's `update` block. The trial sets the health of the tasks manually, so it decides when each turn ends. */
const UPDATE = { MaxParallel: COUNT, HealthCheck: "manual", HealthyDeadline: HOUR_NS, ProgressDeadline: 2 * HOUR_NS };
/** Matches the answers after which the job may be submitted again. The status is 0 if the server was killed. */
const REPEATABLE = /^0 |does not answer|No cluster leader|may or may not take effect|Somebody else/;

interface Deployment {
  readonly ID: string;
  readonly JobVersion: number;
  readonly Status: string;
}

/** One version of the job `web`, which is deployed in one region at a time. */
export class Rollout {
  readonly label: string;
  readonly order: readonly DistantRegion[];
  readonly #testbed: Testbed;
  readonly #journal: Journal;
  #id: string | undefined;
  #version = -1;

  constructor(testbed: Testbed, journal: Journal, label: string, order: readonly DistantRegion[]) {
    this.#testbed = testbed;
    this.#journal = journal;
    this.label = label;
    this.order = order;
  }

  get version(): number {
    return this.#version;
  }

  /** Submits the job once. Every submission that is accepted must name the same rollout. */
  async trySubmit(coordinator: DistantRegion): Promise<Answer> {
    const answer = await this.#testbed.ask(coordinator, "/v1/jobs", this.#job());
    const { status, text } = answer;
    this.#testbed.note(`${coordinator.name} answers the submission of ${this.label} with ${status} ${text.trim()}`);
    if (status !== 200) assert.match(`${status} ${text}`, REPEATABLE);
    else {
      const { RolloutID } = JSON.parse(text) as { RolloutID: string };
      assert.equal((this.#id ??= RolloutID), RolloutID, `the same job, ${this.label}, has got two rollouts`);
    }
    return answer;
  }

  async submit(coordinator: DistantRegion): Promise<void> {
    const isAccepted = async (): Promise<boolean> => (await this.trySubmit(coordinator)).status === 200;
    await until(`${coordinator.name} accepts ${this.label}`, isAccepted);
  }

  /** Learns the version of this rollout. It stays -1 if another rollout has replaced it in the coordinating region. */
  async identify(coordinator: DistantRegion): Promise<void> {
    const { ID, JobVersion } = await this.#testbed.call<Deployment>(coordinator, "/v1/job/web/rollout");
    if (ID === this.#id) this.#version = JobVersion;
  }

  /** Checks that no region has a deployment that is newer than the version. */
  async checkNoneAfter(version: number): Promise<void> {
    for (const region of this.order) {
      const all = await this.#testbed.call<Deployment[]>(region, "/v1/job/web/deployments");
      const newer = all.filter(({ JobVersion }) => JobVersion > version);
      assert.deepEqual(newer, [], `${region.name} has a deployment after version ${version}`);
    }
  }

  /** Waits until the region's deployment of this version has one of these statuses. */
  async reaches(region: DistantRegion, ...statuses: readonly string[]): Promise<Deployment> {
    const isWanted = (each: Deployment): boolean => each.JobVersion === this.#version && statuses.includes(each.Status);
    const [what, path] = [`version ${this.#version} is ${statuses.join(" or ")}`, "/v1/job/web/deployments"];
    const all = await this.#testbed.until<Deployment[]>(what, region, { path }, (list) => list.some(isWanted));
    return all.find(isWanted) as Deployment;
  }

  /** Waits until the region's turn has begun, and its tasks have started. */
  async runsIn(region: DistantRegion): Promise<void> {
    await this.reaches(region, "running");
    const starts = (): string[] => this.#journal.linesOf(this.label).filter((line) => line.startsWith(region.name));
    await until(`the tasks of ${this.label} start in ${region.name}`, () => starts().length >= COUNT);
  }

  async endTurn(region: DistantRegion, isHealthy: boolean): Promise<void> {
    const testbed = this.#testbed;
    const { ID } = await this.reaches(region, "running");
    const ids = (await testbed.call<AllocRow[]>(region, `/v1/deployment/allocations/${ID}`)).map((row) => row.ID);
    const body = { DeploymentID: ID, [isHealthy ? "HealthyAllocationIDs" : "UnhealthyAllocationIDs"]: ids };
    this.#journal.noteEndOfTurn(this.label, region.name);
    testbed.note(`the tasks of ${this.label} in ${region.name} are ${isHealthy ? "healthy" : "unhealthy"}`);
    // A request that a kill interrupted may still have ended the deployment. The retry is then refused as "terminal".
    await until(`${region.name} accepts the health of ${ids.join()}`, async () => {
      const { status, text } = await testbed.ask(region, `/v1/deployment/allocation-health/${ID}`, body);
      return status === 200 || text.includes("terminal");
    });
    await this.reaches(region, ...(isHealthy ? ["blocked", "successful"] : ["failed"]));
  }

  /** Checks that exactly these regions have started their tasks, each only after the turn before it had ended. */
  checkTurns(regions: readonly DistantRegion[]): void {
    const lines = this.#journal.linesOf(this.label).map((line) => line.replace(/\d+$/, "start"));
    const expected = regions.flatMap(({ name }) => [...Array<string>(COUNT).fill(`${name} start`), `${name} end`]);
    assert.deepEqual(lines, expected, `the turns of ${this.label} were: ${lines.join(", ")}`);
  }

  #job(): object {
    const script = `${this.#journal.commandFor(this.label)}; while sleep 5; do :; done`;
    // Rescheduling is disabled, because the replacement of an unhealthy task would look like a second start.
    const group = { Update: UPDATE, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
    const { Job } = scriptJob("web", script, { count: COUNT, group, task: { KillSignal: "SIGKILL" } }) as {
      Job: object;
    };
    const Regions = this.order.map(({ name }) => ({ Name: name }));
    return { Job: { ...Job, Multiregion: { Strategy: { MaxParallel: 1, OnFailure: "fail_all" }, Regions } } };
  }
}
