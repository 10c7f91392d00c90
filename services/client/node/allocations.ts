import { join } from "node:path";
import { err, failureOf, isCausedByNode, type Logger, ok, type Result } from "#core/base";
import { type Allocation, hasEnded, hasStickyDisk, isBatchJob } from "#core/model";
import type { NodeAnswer, SendDisk } from "#core/rpc";
import { type AllocSnapshot, events } from "#core/runner";
import { type AllocEnvironment, type AllocReport, AllocRunner, type AllocStore, undoAbandoned } from "#client/alloc";
import { allocPlaces, handOnData, hasData, isDiskFull, removeTree } from "#client/task";
import type { AllocationBatch } from "#client/link";
import { sleep } from "#client/waiting";
import { desiredStateKey } from "./desired-state.ts";
import { isOfEarlierNode, onThisNode, stopEarlierNode } from "./earlier-node.ts";
import { isListedAsFinished, statusAfter, withListedEnd } from "./listed-status.ts";
import { groupIn, isSticky, unnamedOccupantOf } from "./occupancy.ts";
import { Predecessors, skipFinishedWork } from "./predecessors.ts";
import type { RegionMemory } from "./region-memory.ts";
import type { StatusReporter } from "./reporter.ts";
import { KeptDisks, stopUnlisted } from "./unlisted.ts";

/** The interval at which the client tries again to move data while the disk has no room for it. */
const MOVE_RETRY_MS = 1_000;
/** Other faults of the node get this many retries, so that a broken disk does not hold an allocation for ever. */
const MOVE_RETRIES_MAX = 120;
/** The maximum time that one turn of the event loop spends on accepting allocations. */
const SLICE_MS = 20;

export interface AllocationsOptions {
  readonly environment: AllocEnvironment;
  readonly store: AllocStore;
  readonly region: RegionMemory;
  readonly reporter: Pick<StatusReporter, "report" | "forget" | "hasToldEnd" | "checksumOf">;
  readonly changed: (allocId: string) => void;
  readonly keepLogs: (allocId: string) => Promise<void>;
  /** Called once the state of every task that may have ended unnoticed is known. */
  readonly recovered: () => void;
}

/**
 * The allocations of this client. It compares the allocations that the servers want with those that run here, and
 * starts, changes and stops them accordingly.
 */
export class Allocations {
  readonly #options: AllocationsOptions;
  readonly #logger: Logger;
  readonly #runners = new Map<string, AllocRunner>();
  readonly #predecessors = new Predecessors(this.#runners, (runner) => this.#hasData(runner));
  readonly #keptDisks: KeptDisks;
  /**
   * New allocations that wait for a replaced or evicted allocation to release its resources, by that allocation's id.
   */
  readonly #waiting = new Map<string, AllocRunner[]>();
  /** The finished allocations with the time when they ended, oldest first. */
  readonly #ended = new Map<string, number>();
  readonly #awaitingList: AllocRunner[] = [];
  readonly #destroying = new Set<string>();
  /** Allocations whose tasks may have ended unnoticed: under an earlier agent, or while the supervisor was stalled. */
  readonly #unsure = new Set<string>();
  /** Allocations that the servers have removed. Their files are deleted as soon as they have ended. */
  readonly #unwanted = new Set<string>();
  #applied: Promise<void> = Promise.resolve();
  /** Whether the servers have said what they know of the allocations since this agent started. */
  #isInformed = false;
  #isStopping = false;
  #arePluginsLeft = false;
  #isDetached = false;

  constructor(options: AllocationsOptions) {
    this.#options = options;
    this.#logger = options.environment.logger;
    this.#keptDisks = new KeptDisks(options.environment, (allocId) => this.#drop(allocId));
  }

  get size(): number {
    return this.#runners.size;
  }

  /** The number of allocations that wait for another one to end. */
  get waitingCount(): number {
    return [...this.#waiting.values()].flat().length;
  }

  get(allocId: string): AllocRunner | undefined {
    return this.#runners.get(allocId);
  }

  get all(): Iterable<AllocRunner> {
    return this.#runners.values();
  }

  /** The ids of the finished allocations that can be removed, in the order in which they ended. */
  get endedIds(): readonly string[] {
    const { disks } = this.#options.environment;
    return [...this.#ended.keys()].filter(
      (id) => !disks.isHeld(id) && !this.#keptDisks.isProtected(id) && this.#isRemovable(id),
    );
  }

  /**
   * Whether a finished allocation may be removed now. It must stay while a waiting replacement needs its data. It must
   * also stay until the servers know that it has ended. Otherwise they would list it as running, and this node would
   * start it again. Telling a region that has forgotten it is not enough, because the real state may be restored.
   */
  #isRemovable(allocId: string): boolean {
    if (this.#destroying.has(allocId) || this.#waiting.has(allocId)) return false;
    if (this.#options.region.isForgotten(allocId) && !this.#runners.get(allocId)?.isInterrupted) return false;
    return this.#unwanted.has(allocId) || this.#options.reporter.hasToldEnd(allocId);
  }

  get isQuiet(): boolean {
    return [...this.#runners.values()].every((runner) => runner.isDone);
  }

  /** Looks for unreported exits of batch work. Returns false if the node must wait for `recovered` before it is ready. */
  checkExits(): boolean {
    for (const [id, runner] of this.#runners) {
      const { job } = runner.allocation;
      if (job && isBatchJob(job) && runner.holdsUpNode()) this.#unsure.add(id);
    }
    return this.#unsure.size === 0;
  }

  /** Takes over the allocations of an earlier agent. */
  restore(): Result<void> {
    const stored = this.#options.store.readAll();
    if (!stored.ok) return stored;
    const fresh: AllocRunner[] = [];
    const ended: string[] = [];
    let leftRuns: readonly string[] | undefined;
    for (const { allocation, progress } of stored.value) {
      if (progress === undefined && hasEnded(allocation.clientStatus)) {
        ended.push(allocation.id);
        continue;
      }
      const created = this.#create(allocation, progress);
      // Without its runner, the tasks of the allocation would be killed as orphans.
      if (!created.ok && created.failure.code === "io") return created;
      if (!created.ok) continue;
      const runner = created.value;
      if (!runner.isDone) runner.adopt((leftRuns ??= this.#leftRuns()));
      // A finished allocation is reported again, because the last agent may have died between recording and reporting
      // its end.
      if (runner.isDone) this.#changed(runner.report);
      else if (progress === undefined || isUntouched(progress)) fresh.push(runner);
      else this.#resume(runner);
    }
    const unfinished = this.size - this.#ended.size;
    if (unfinished > 0) this.#logger.log("info", "taking over the allocations of an earlier agent", { unfinished });
    for (const runner of fresh)
      if (runner.isWanted && this.#predecessors.needsList(runner.allocation)) this.#awaitingList.push(runner);
      else this.#begin(runner);
    stopEarlierNode(this.all, this.#options.environment);
    for (const allocId of ended) this.#options.store.remove(allocId);
    // Batches wait for this cleanup. The servers may send an abandoned allocation again, and its hooks must not run
    // while they are being undone.
    this.#applied = this.#removeAbandoned(ended);
    return ok(undefined);
  }

  #leftRuns(): readonly string[] {
    return [...new Set([...this.#options.environment.drivers.values()].flatMap((driver) => driver.leftRuns?.() ?? []))];
  }

  /**
   * Cleans up after allocations whose state was damaged. Also removes the files of those in `ended`, which the servers
   * already know to have ended.
   */
  async #removeAbandoned(ended: readonly string[]): Promise<void> {
    if (await this.undoHooks((allocId) => !this.#runners.has(allocId)))
      for (const allocId of ended) void this.#removeFiles(allocId);
  }

  /** Undoes the hooks of allocations that will not run again. Returns false if something is left. */
  undoHooks(isMeant?: (allocId: string) => boolean): Promise<boolean> {
    const { environment } = this.#options;
    return undoAbandoned(environment.stateDirectory, { environment, logger: this.#logger }, isMeant);
  }

  async #removeFiles(allocId: string): Promise<void> {
    await removeTree(join(this.#options.environment.allocDirectory, allocId)).catch((error: Error) =>
      this.#logger.log("warn", `cannot remove the files of ${allocId}: ${error.message}`),
    );
  }

  #resume(runner: AllocRunner): void {
    runner.resume();
    if (runner.isUnsure) this.#unsure.add(runner.allocation.id);
  }

  /**
   * Applies a batch after all earlier ones. Writing an allocation to disk is slow if its job is large, so the work
   * yields to the event loop regularly. Otherwise, the node would miss its heartbeats.
   */
  apply(batch: AllocationBatch): Promise<void> {
    this.#applied = this.#applied.then(() => this.#apply(batch));
    return this.#applied;
  }

  async #apply(batch: AllocationBatch): Promise<void> {
    const { clock, timers } = this.#options.environment;
    let endMs = clock.monotonicMs() + SLICE_MS;
    if (this.#isDetached) return;
    this.#predecessors.note(batch);
    // Stops come first, so that a new allocation knows which ones it has to wait for.
    for (const id of this.#endedBy(batch)) this.#dropUnlisted(id, batch);
    const rank = ({ desiredStatus }: Allocation): number => Number(desiredStatus === "run");
    for (const allocation of batch.changed.toSorted((one, other) => rank(one) - rank(other))) {
      // The next agent gets the remaining allocations from the servers.
      if (this.#isDetached) return;
      this.#take(onThisNode(allocation, this.#options.environment), batch.traceParents?.[allocation.evalId]);
      if (clock.monotonicMs() < endMs) continue;
      await sleep(timers, 0);
      endMs = clock.monotonicMs() + SLICE_MS;
    }
    if (this.#isDetached) return;
    for (const runner of this.#awaitingList.splice(0)) if (!runner.isStopping) this.#begin(runner);
    this.#releaseReports();
    for (const allocation of batch.changed)
      if (batch.isFull || allocation.clientStatus === "unknown")
        this.#repeatReport(allocation, batch.reportChecksums?.get(allocation.id));
    for (const id of batch.removed) this.#drop(id);
  }

  /** Sends the reports that have waited for the first batch. */
  #releaseReports(): void {
    if (this.#isInformed) return;
    this.#isInformed = true;
    for (const { report } of this.all) this.#report(report);
  }

  /** Reports finished work again while its last tasks run, because the servers may have counted it as lost since. */
  repeatFinishedWork(): void {
    for (const runner of this.all) {
      if (runner.isDone || !runner.hasFinishedWork) continue;
      this.#options.reporter.forget(runner.allocation.id);
      this.#report(runner.report);
    }
  }

  /**
   * Reports an allocation again if the servers have it in an older state. They may have missed a report, may have been restored
   * from a backup, or may not have reached this node for a while.
   */
  #repeatReport({ id, clientStatus }: Allocation, checksum: number | undefined): void {
    const report = this.#runners.get(id)?.report;
    if (report === undefined) return;
    const isKnown = checksum === undefined || checksum === this.#options.reporter.checksumOf(report);
    if (isKnown && report.status.status === clientStatus) return;
    this.#options.reporter.forget(id);
    this.#report(report);
  }

  /**
   * Reports the state of an allocation. If the servers already count it as lost, only its end is reported, and not that
   * it still runs. Finished work does not wait for its other tasks or hooks, because the node may be ready before that.
   */
  #report(report: AllocReport): void {
    const { id, clientStatus } = report.allocation;
    // Any allocation may be lost until the first batch says otherwise. A report that it runs would replace that status,
    // and the servers would then take the end of its work for the result of their stop.
    if (!this.#isInformed && !hasEnded(report.status.status)) return;
    const runner = this.#runners.get(id);
    const isHeld = clientStatus === "lost" && report.status.status !== "complete";
    if (isHeld && !runner?.isDone && !runner?.hasFinishedWork) this.#options.reporter.forget(id);
    else this.#options.reporter.report(withListedEnd(report));
  }

  #endedBy(batch: AllocationBatch): readonly string[] {
    if (!batch.isFull) return [];
    const listed = new Set(batch.changed.map((allocation) => allocation.id));
    let seenIndex = 0;
    for (const { allocation } of this.all) seenIndex = Math.max(seenIndex, allocation.allocModifyIndex);
    const own = [...this.#runners].flatMap(([id, one]) => (isOfEarlierNode(one, this.#options.environment) ? [] : id));
    return this.#options.region.ended(listed, own, batch, seenIndex);
  }

  /** Sends the data of an ended allocation to its replacement on another node. */
  sendDisk({ allocId, tasks }: SendDisk): Result<NodeAnswer> {
    if (this.#runners.get(allocId)?.isDone === false) return err("conflict", "its tasks have not ended yet");
    const { disks, allocDirectory } = this.#options.environment;
    const isKept = (): boolean => this.#runners.has(allocId) && !this.#destroying.has(allocId);
    return disks.send(allocPlaces(allocDirectory, allocId).root, tasks ?? [], isKept);
  }

  stopAll(): void {
    this.#isStopping = true;
    const running = [...this.#runners.values()].filter(({ isDone }) => !isDone);
    const isPlugin = ({ allocation }: AllocRunner): boolean =>
      groupIn(allocation)?.tasks?.some((task) => task.csiPluginConfig) === true;
    // CSI plugins stop last, because they have to unmount the volumes of the other allocations.
    const others = running.filter((runner) => !isPlugin(runner));
    this.#arePluginsLeft = others.length > 0 && others.length < running.length;
    for (const runner of others.length > 0 ? others : running) runner.stop(true);
  }

  detachAll(): void {
    this.#isDetached = true;
    for (const runner of this.#runners.values()) runner.detach();
    this.#keptDisks.close();
    this.#options.store.close();
  }

  /** Removes the files and the state of a finished allocation. Returns false if there is none, or it must stay. */
  async destroy(allocId: string): Promise<boolean> {
    const runner = this.#runners.get(allocId);
    if (runner === undefined || !runner.isDone || !this.#isRemovable(allocId)) return false;
    this.#destroying.add(allocId);
    const undone = await runner.undoHooks();
    if (!undone.ok) return this.#keep(allocId, undone.failure.message);
    runner.detach();
    await this.#options.keepLogs(allocId);
    await this.#removeFiles(allocId);
    // A batch that arrived before the servers knew of the end may still list the allocation as running. Wait until it
    // has been applied, because it would start the allocation again once the runner is gone.
    await this.#applied;
    try {
      this.#options.store.remove(allocId);
    } catch (error) {
      return this.#keep(allocId, `its state cannot be removed: ${failureOf(error).message}`);
    }
    this.#runners.delete(allocId);
    this.#ended.delete(allocId);
    this.#unwanted.delete(allocId);
    this.#keptDisks.release(allocId);
    this.#destroying.delete(allocId);
    this.#options.region.removed(allocId);
    this.#options.reporter.forget(allocId);
    return true;
  }

  /** Gives up the removal of an allocation. A later garbage collection tries again. */
  #keep(allocId: string, reason: string): false {
    this.#logger.log("warn", `the files of ${allocId} are kept for now, because ${reason}`);
    this.#destroying.delete(allocId);
    return false;
  }

  #take(allocation: Allocation, traceParent: string | undefined): void {
    const runner = this.#runners.get(allocation.id);
    if (runner) return this.#update(runner, allocation);
    if (hasEnded(allocation.clientStatus)) return;
    if (this.#isStopping) return;
    const created = this.#create(allocation);
    if (!created.ok) return;
    this.#options.environment.observer?.received(allocation, traceParent);
    this.#options.store.writeAllocation(allocation);
    this.#begin(created.value);
  }

  #update(runner: AllocRunner, sent: Allocation): void {
    this.#unwanted.delete(sent.id);
    this.#keptDisks.release(sent.id);
    // The servers no longer send a job that was purged, but its tasks must still be stopped according to its settings.
    const job = sent.job ?? runner.allocation.job;
    const allocation = { ...sent, job, clientStatus: statusAfter(runner, sent) };
    if (desiredStateKey(allocation) !== desiredStateKey(runner.allocation)) {
      this.#options.store.writeAllocation(allocation);
      runner.update(allocation);
    }
    if (isListedAsFinished(allocation) && !runner.isStopping) this.#catchUp(runner);
  }

  /**
   * Stops an allocation whose end the servers know and this node does not. This happens after a power failure if the
   * disk could not sync the end before it was reported. The tasks would otherwise do their work a second time.
   */
  #catchUp(runner: AllocRunner): void {
    if (hasEnded(runner.report.status.status) || runner.hasFinishedWork) return;
    const { id: allocId, name } = runner.allocation;
    this.#logger.log("warn", `${name} stops: the servers know of its end, but this node has not stored it`, {
      allocId,
    });
    runner.stop(true);
  }

  /** Begins a new allocation as soon as the allocations whose place it takes have ended. */
  #begin(runner: AllocRunner): void {
    if (!runner.isWanted) return runner.stop(true);
    if (this.#predecessors.hasDoneWorkOf(runner.allocation)) return skipFinishedWork(runner);
    const occupant = this.#predecessors.occupantOf(runner.allocation) ?? unnamedOccupantOf(runner.allocation, this.all);
    if (occupant) return this.#wait(occupant, runner);
    const previous = this.#predecessors.dataSourceOf(runner.allocation);
    if (previous?.isDone === false) this.#wait(previous, runner);
    else if (previous) this.#replace(previous, runner, 0);
    else runner.begin();
  }

  #wait({ allocation: { id } }: AllocRunner, runner: AllocRunner): void {
    this.#waiting.set(id, [...(this.#waiting.get(id) ?? []), runner]);
  }

  /**
   * Begins a replacement with the data of the previous allocation. While the disk is full, the replacement waits, because
   * it would otherwise begin without the data.
   */
  #replace(previous: AllocRunner, next: AllocRunner, failures: number): void {
    const moved = this.#moveData(previous, next);
    if (moved.ok) return next.begin();
    const isFull = isDiskFull(moved.failure);
    if (failures === 0)
      this.#logger.log("error", moved.failure.message, isFull ? { hint: "free space on that disk" } : {});
    if (!isFull && !(isCausedByNode(moved.failure) && failures < MOVE_RETRIES_MAX)) {
      const message = `Starting without the data of the previous allocation: ${moved.failure.message}`;
      next.begin();
      return next.note(events.setup(message));
    }
    this.#wait(previous, next);
    // The wait for space has no limit, so it does not use up the retries for other faults.
    this.#options.environment.timers.after(MOVE_RETRY_MS, () => {
      if (!this.#isDetached) this.#beginFollowers(previous, isFull ? 1 : failures + 1);
    });
  }

  #hasData({ allocation }: AllocRunner): boolean {
    return isSticky(allocation) && hasData(allocPlaces(this.#options.environment.allocDirectory, allocation.id));
  }

  #moveData({ allocation: previous }: AllocRunner, { allocation }: AllocRunner): Result<void> {
    const group = groupIn(allocation);
    if (!group || !hasStickyDisk(group)) return ok(undefined);
    const places = (allocId: string) => allocPlaces(this.#options.environment.allocDirectory, allocId);
    const tasks = (group.tasks ?? []).map((task) => task.name);
    return handOnData(places(previous.id), places(allocation.id), tasks);
  }

  /**
   * Begins the allocations that have waited for the end of this one, and deletes this one if the servers have removed
   * it.
   */
  #beginFollowers(ended: AllocRunner, failures: number): void {
    const { id } = ended.allocation;
    const followers = this.#waiting.get(id) ?? [];
    this.#waiting.delete(id);
    for (const follower of followers.filter(({ isStopping }) => !isStopping)) {
      if (failures > 0) this.#replace(ended, follower, failures);
      else this.#begin(follower);
    }
    if (this.#unwanted.has(id)) queueMicrotask(() => void this.destroy(id));
  }

  #create(allocation: Allocation, progress?: AllocSnapshot): Result<AllocRunner> {
    const { environment, store } = this.#options;
    const created = AllocRunner.create(
      allocation,
      environment,
      store,
      { changed: (report) => this.#changed(report) },
      progress,
    );
    if (created.ok) this.#runners.set(allocation.id, created.value);
    else this.#logger.log("error", `cannot run allocation: ${created.failure.message}`);
    return created;
  }

  #changed(report: AllocReport): void {
    const { id } = report.allocation;
    this.#options.changed(id);
    this.#options.environment.observer?.reported(report);
    this.#report(report);
    if (this.#unsure.has(id) && this.#runners.get(id)?.holdsUpNode() === false) this.#becameSure(id);
    const runner = this.#runners.get(id);
    if (runner === undefined || this.#ended.has(id)) return;
    // The servers count lost work as complete before its last tasks end, so its replacement is settled as early.
    if (!runner.isDone && report.allocation.clientStatus === "lost" && runner.hasFinishedWork)
      this.#beginFollowers(runner, 0);
    if (!runner.isDone) return;
    if (isSticky(report.allocation)) this.#options.environment.disks.hold(id);
    this.#ended.set(id, this.#options.environment.clock.nowMs());
    this.#beginFollowers(runner, 0);
    if (this.#arePluginsLeft) queueMicrotask(() => this.stopAll());
  }

  #becameSure(allocId: string): void {
    this.#unsure.delete(allocId);
    this.#runners.get(allocId)?.stopIfUnwanted();
    if (this.#unsure.size === 0) this.#options.recovered();
  }

  /** A sticky allocation is kept even if it has handed its data on, because it leads to the one that has the data. */
  #dropUnlisted(allocId: string, list: AllocationBatch): void {
    const runner = this.#runners.get(allocId);
    if (!runner || this.#unwanted.has(allocId) || !isSticky(runner.allocation)) return this.#drop(allocId);
    if (!runner.isDone) stopUnlisted(runner, this.#options.store, this.#logger);
    this.#keptDisks.keep(runner.allocation, list);
  }

  /**
   * Handles an allocation that the servers have removed: stops its tasks, and deletes its files once they have ended.
   */
  #drop(allocId: string): void {
    const runner = this.#runners.get(allocId);
    if (runner === undefined) return;
    this.#unwanted.add(allocId);
    if (runner.isDone) return void this.destroy(allocId);
    stopUnlisted(runner, this.#options.store, this.#logger);
  }
}

/** Whether an allocation has yet to begin. One that waits has stored progress if the servers have changed it. */
function isUntouched({ beganAtMs, isStopping, tasks }: AllocSnapshot): boolean {
  return beganAtMs === 0 && !isStopping && Object.values(tasks).every(({ phase }) => phase === "waiting");
}
