import { ok, type Result, type TimerHandle } from "#core/base";
import type { Command, RolloutName } from "#core/fsm";
import { isDeploymentActive, type RegionProgress, type RolloutProgress } from "#core/model";
import {
  answerTo,
  commandToLearn,
  isCollectable,
  progressOf,
  type RolloutAccepted,
  rolloutMessages,
  type RolloutRequest,
  type SyncAnswer,
  type SyncRequest,
} from "#core/rollout";
import type { ChangeSet } from "#core/store";
import { Coordinator, inspect } from "./coordinator.ts";
import { Driver } from "./driver.ts";
import type { RolloutPorts, Vet } from "./ports.ts";

/** A region that does not describe its progress within this time is shown with its last known state. */
const PROGRESS_MS = 1500;
const GARBAGE_INTERVAL_MS = 300_000;

/** The rollouts across regions in which this server's region takes part. */
export class Rollouts {
  readonly #ports: RolloutPorts;
  readonly #coordinator: Coordinator;
  #driver: Driver | undefined;
  #collection: TimerHandle | undefined;

  constructor(ports: RolloutPorts) {
    this.#ports = ports;
    this.#coordinator = new Coordinator(ports);
    const { regions, store, vet } = ports;
    regions.answer(rolloutMessages.inspect, (wish, { from }) => inspect(ports, wish, () => vet(wish, from)));
    regions.answer(rolloutMessages.prepare, (payload) => this.#write({ name: "rolloutPrepare", payload }));
    regions.answer(rolloutMessages.release, (payload) => this.#write({ name: "rolloutRelease", payload }));
    regions.answer(rolloutMessages.sync, (request) => this.#sync(request));
    regions.answer(rolloutMessages.progress, (name) => ok({ progress: progressOf(store(), name, regions.own) }));
  }

  lead(isLeading: boolean): void {
    if (isLeading === (this.#driver !== undefined)) return;
    this.#driver?.stop();
    this.#collection?.cancel();
    this.#driver = isLeading ? new Driver(this.#ports, (id) => this.#coordinator.isDeciding(id)) : undefined;
    if (isLeading) this.#collectRegularly();
  }

  changed(changes: ChangeSet): void {
    this.#driver?.changed(changes);
  }

  /** Changes a job in all its regions or in none. `vetHere` checks it for this region, with the caller's own token. */
  submit(request: RolloutRequest, vetHere: Vet): Promise<Result<RolloutAccepted>> {
    return this.#coordinator.submit(request, vetHere);
  }

  /** Asks all regions about the newest rollout of a job. Returns undefined if the job has none. */
  async progress(namespace: string, jobId: string): Promise<RolloutProgress | undefined> {
    const rollout = this.#ports.store().rollouts.get(namespace, jobId)?.rollout;
    if (!rollout) return undefined;
    const name = { namespace, jobId, id: rollout.id };
    const regions = await Promise.all((rollout.regions ?? []).map((part) => this.#progressIn(part.name, name)));
    return { ...name, jobVersion: rollout.version, regions: regions.filter((each) => each !== null) };
  }

  /** Removes the records that are no longer needed and have not changed for `ageMs`. */
  async collect(ageMs: number): Promise<Result<unknown>> {
    const { store, regions, clock, propose } = this.#ports;
    const known = regions.names();
    for (const record of store().rollouts.rows.clone().values()) {
      if (record.modifyTimeMs > clock.nowMs() - ageMs || !isCollectable(store(), record, known)) continue;
      const { namespace, jobId, modifyIndex } = record;
      const written = await propose({ name: "rolloutRemove", payload: { namespace, jobId, modifyIndex } });
      if (!written.ok) return written;
    }
    return ok(undefined);
  }

  #collectRegularly(): void {
    this.#collection = this.#ports.timers.after(GARBAGE_INTERVAL_MS, () => {
      this.#collectRegularly();
      void this.collect(this.#ports.garbageAgeMs);
    });
  }

  async #progressIn(region: string, name: RolloutName): Promise<RegionProgress | null> {
    const { regions, store } = this.#ports;
    const known = progressOf(store(), name, region);
    if (region === regions.own || !known) return known;
    const answer = await regions.send(region, rolloutMessages.progress, name, { timeoutMs: PROGRESS_MS });
    if (!answer.ok) return known;
    // Regions do not talk about a finished rollout, so only this shows that one of them has restored a snapshot.
    const isLost = !known.isLeaving && !isDeploymentActive(known);
    const statusDescription = isLost ? "Region has another version of the job now" : known.statusDescription;
    return answer.value.progress ?? { ...known, isAnswering: true, statusDescription };
  }

  async #sync(request: SyncRequest): Promise<Result<SyncAnswer>> {
    const { store } = this.#ports;
    const command = request.isCommitted ? commandToLearn(store(), request.rollout, this.#ports) : undefined;
    const written = command ? await this.#write(command) : undefined;
    return written?.ok === false ? written : ok(answerTo(store(), request));
  }

  async #write(command: Command): Promise<Result<Record<string, never>>> {
    const written = await this.#ports.propose(command);
    return written.ok ? ok({}) : written;
  }
}
