import { Prng } from "#core/base";
import { type Command, slotsOf } from "#core/fsm";
import { isBatchJob, isDeploymentActive, isSystemJob, type Job } from "#core/model";
import { type Decision, schedule } from "#core/scheduler";
import { isMigrating, isOutOfReach, worksFromMs } from "#core/store";
import { planFaults } from "#test/models";
import { Disks } from "./disks.ts";
import type { Region } from "./region.ts";
import { MIN_HEALTHY_MS, releaseOf, type Settings } from "./scenario.ts";

/** The time for which work may be due before an evaluation counts as missing. */
const IDLE_MAX_MS = 16_000;
/** This check runs the scheduler, which is too slow for every tick. */
const TICKS_PER_IDLENESS_CHECK = 4;

export interface Violation {
  readonly check: string;
  readonly message: string;
}

/** Compares what happens in a region with the promises of docs/rollouts.md and docs/drains.md. */
export class Checks {
  violation: Violation | undefined;
  readonly #region: Region;
  readonly #settings: Settings;
  readonly #stableBuilds = new Set<number>();
  /** The instances that have run a stable version, and that no rollout has given another one since. */
  readonly #owed = new Set<string>();
  /** The allocations that the latest plan stops, while that plan is held back. */
  #stopping: readonly number[] = [];
  readonly #disks: Disks;
  #ticks = 0;
  #idleSinceMs = Infinity;
  #drainIdleSinceMs = Infinity;

  constructor(region: Region, settings: Settings) {
    this.#region = region;
    this.#settings = settings;
    this.#disks = new Disks(region);
  }

  expect(holds: boolean, check: string, message: string): void {
    if (!holds) this.violation ??= { check, message };
  }

  /** Judges a plan by the state from which it was made. */
  planned(decision: Decision): void {
    const { job } = decision;
    const faults = planFaults(this.#region.store, decision);
    this.expect(faults.length === 0, "plan", faults.join("; "));
    if (job?.id !== "web" || job.stop) return;
    this.#stopping = this.#region.plans === "held" ? decision.stopped.map(({ slot }) => slot) : [];
    if (job.type === "service") this.#checkAvailability(decision);
    if (isBatchJob(job)) this.#checkRepetition(job, decision);
  }

  proposed(command: Command): void {
    if (command.name === "deploymentStatus" && command.payload.status === "successful")
      if (command.payload.deploymentId === this.#region.deployment?.id) this.#checkSuccess();
    if (command.name === "allocationMigration" && this.#settings.type === "service")
      this.#checkMoves(slotsOf(this.#region.store, command.payload.ids));
    if (command.name !== "drainCompletion") return;
    this.#checkDisks();
    this.#disks.drained(command.payload.nodeId);
    const machine = this.#region.machines.find(({ node }) => node.id === command.payload.nodeId);
    const isEmpty =
      machine?.running.length === 0 || this.#region.store.nodes.get(command.payload.nodeId)?.status !== "ready";
    this.expect(isEmpty, "drain", `the drain of ${machine?.node.name} is complete, but tasks still run there`);
  }

  acted(): void {
    const { wanted } = this.#region;
    this.#disks.forgetUnwanted();
    if (wanted === 0) this.#owed.clear();
    if (isSystemJob(this.#settings)) return;
    for (const nameIndex of this.#owed) if (Number(nameIndex) >= wanted) this.#owed.delete(nameIndex);
  }

  ticked(): void {
    this.#noteOwed();
    this.#checkDrainIdleness();
    this.#checkDisks();
    const bug = this.#region.logged.find((line) => line.includes("bug"));
    this.expect(bug === undefined, "exception", `the leader logged: ${bug}`);
    if (++this.#ticks % TICKS_PER_IDLENESS_CHECK === 0) this.#checkIdleness();
    const { absence, canary, type } = this.#settings;
    if (absence !== "exclusive" || canary > 0 || isSystemJob({ type })) return;
    const names = this.#region.running.map(({ nameIndex }) => nameIndex);
    this.expect(new Set(names).size === names.length, "exclusive", "an instance with stop_on_client_after runs twice");
  }

  /** Checks a region in which all faults have ended long ago. */
  rested(): void {
    const { job, deployment, running, wanted, slots, store } = this.#region;
    this.expect(!deployment || !isDeploymentActive(deployment), "end", "the deployment does not end");
    this.expect(running.length <= wanted, "surplus", `${running.length} instances run, and ${wanted} are wanted`);
    if (!job || job.stop) return;
    const { build, program } = releaseOf(job);
    if (isBatchJob(job)) {
      const done = new Set(slots.filter((slot) => this.#hasFinished(slot, build)).map((slot) => this.#workOf(slot)));
      const isExcused =
        program === "fails" ||
        slots.some((slot) => job.type === "sysbatch" && store.allocations.clientAt(slot) === "failed");
      return this.expect(isExcused || done.size >= wanted, "work", `${done.size} of ${wanted} pieces of work are done`);
    }
    const served = new Set(slots.filter((slot) => this.#serves(slot)).map((slot) => this.#workOf(slot)));
    const orphan = [...this.#owed].find((work) => !served.has(work));
    this.expect(orphan === undefined, "recovery", `instance ${orphan} ran a stable version, and has not come back`);
    const names = running.map(({ nameIndex }) => nameIndex);
    const areNamesRight =
      isSystemJob(job) || (new Set(names).size === names.length && names.every((name) => name < wanted));
    this.expect(areNamesRight, "names", `the ${wanted} instances have the indexes ${names.join(", ")}`);
    if (deployment?.status !== "successful" || deployment.jobVersion !== job.version) return;
    const failed = isSystemJob(job) ? slots.filter((slot) => store.allocations.clientAt(slot) === "failed").length : 0;
    this.expect(served.size + failed >= wanted, "count", `${served.size} of ${wanted} instances run`);
    this.expect(
      running.every(({ release }) => release.build === build),
      "version",
      "an old version outlives a successful deployment",
    );
  }

  #checkDisks(): void {
    if (this.#settings.migratesDisk) for (const loss of this.#disks.losses()) this.expect(false, "disk", loss);
  }

  #serves(slot: number): boolean {
    const { allocations } = this.#region.store;
    return allocations.isLiveAt(slot) && releaseOf(allocations.jobAt(slot)).program === "works";
  }

  #isCanary(slot: number): boolean {
    return this.#region.store.controlAt(slot).deploymentStatus?.canary ?? false;
  }

  #noteOwed(): void {
    const { allocations } = this.#region.store;
    const regular = this.#region.slots.filter((slot) => allocations.desiredAt(slot) === "run" && !this.#isCanary(slot));
    const isStable = (slot: number): boolean => this.#stableBuilds.has(releaseOf(allocations.jobAt(slot)).build);
    // A system job does not replace failed instances.
    const isFinal = (slot: number): boolean => isSystemJob(this.#settings) && allocations.clientAt(slot) === "failed";
    for (const slot of regular) if (isStable(slot) && this.#region.works(slot)) this.#owed.add(this.#workOf(slot));
    for (const slot of regular) if (!isStable(slot) || isFinal(slot)) this.#owed.delete(this.#workOf(slot));
    this.acted();
  }

  /** Before its deadline, a drain may move working instances only if at most `max_parallel` are missing afterwards. */
  #checkMoves(moving: readonly number[]): void {
    const { store, slots, wanted, clock, plans } = this.#region;
    const { columns } = store.allocations;
    const counts = (slot: number): boolean =>
      this.#region.works(slot) &&
      !this.#isCanary(slot) &&
      !isMigrating(store, slot) &&
      !(plans === "held" && this.#stopping.includes(slot));
    const isEarly = (slot: number): boolean =>
      (store.nodes.at(columns.node.get(slot))?.drainStrategy?.forceDeadlineMs ?? 0) > clock.nowMs();
    const left = new Set(
      slots.filter((slot) => counts(slot) && !moving.includes(slot)).map((slot) => this.#workOf(slot)),
    );
    const victims = slots.filter((slot) => moving.includes(slot) && counts(slot) && !left.has(this.#workOf(slot)));
    if (victims.length === 0 || !victims.every(isEarly)) return;
    this.expect(
      left.size >= wanted - this.#settings.maxParallel,
      "drain pace",
      `a drain leaves ${left.size} of ${wanted} working`,
    );
  }

  #checkDrainIdleness(): void {
    const { store, slots, wanted, clock, machines } = this.#region;
    const live = slots.filter((slot) => store.allocations.isLiveAt(slot));
    const isIdle =
      this.#settings.type === "service" &&
      store.nodes.draining.size > 0 &&
      machines.every(({ isCut }) => !isCut) &&
      live.length === wanted &&
      live.every((slot) => this.#region.works(slot) && !this.#isCanary(slot));
    this.#drainIdleSinceMs = isIdle ? Math.min(this.#drainIdleSinceMs, clock.nowMs()) : Infinity;
    this.expect(
      clock.nowMs() - this.#drainIdleSinceMs < 2 * IDLE_MAX_MS,
      "drain idleness",
      "a drain waits although every instance works",
    );
  }

  /** A plan may stop working instances of its own accord only if at most `max_parallel` are missing afterwards. */
  #checkAvailability({ stopped }: Decision): void {
    const { store, slots, wanted } = this.#region;
    const nameOf = (slot: number): number => store.allocations.columns.nameIndex.get(slot);
    const holdsName = (slot: number): boolean =>
      store.allocations.desiredAt(slot) === "run" && store.allocations.columns.isReplaced.get(slot) === 0;
    const stops = new Set(stopped.map(({ slot }) => slot));
    const working = slots.filter((slot) => this.#region.works(slot));
    const left = working.filter((slot) => !stops.has(slot));
    const isNeeded = (slot: number): boolean =>
      nameOf(slot) < wanted &&
      holdsName(slot) &&
      worksFromMs(store, slot, MIN_HEALTHY_MS * 1e6) <= this.#region.clock.nowMs() &&
      !this.#isCanary(slot) &&
      !left.some((other) => nameOf(other) === nameOf(slot));
    const victim = working.find((slot) => stops.has(slot) && !isMigrating(store, slot) && isNeeded(slot));
    if (victim === undefined) return;
    // Instances that a version adds have never worked, so they are not missing.
    const needed = Math.min(wanted, ...slots.map((slot) => releaseOf(store.allocations.jobAt(slot)).count));
    const named = new Set(slots.filter((slot) => holdsName(slot)).map(nameOf));
    // A rollout does not wait for instances that it need not replace, unless it has started them and can reach them.
    const excused = slots.filter((slot) => holdsName(slot) && !this.#region.works(slot) && this.#isNotAwaited(slot));
    if (left.length >= Math.min(needed, named.size) - excused.length - this.#settings.maxParallel) return;
    const reason = stopped.find(({ slot }) => slot === victim)?.description;
    this.expect(
      false,
      `availability (${reason})`,
      `${this.#region.nameOf(victim)} is stopped, which leaves ${left.length} of ${wanted} working`,
    );
  }

  #isNotAwaited(slot: number): boolean {
    const { store, job, deployment } = this.#region;
    const { allocations } = store;
    if (
      !job ||
      allocations.healthAt(slot) !== "healthy" ||
      releaseOf(allocations.jobAt(slot)).build !== releaseOf(job).build
    )
      return false;
    const isOwn =
      deployment?.jobVersion === job.version && allocations.columns.createIndex.get(slot) >= deployment.createIndex;
    return !isOwn || isOutOfReach(store, slot);
  }

  #checkRepetition(job: Job, { placed }: Decision): void {
    const { store, slots } = this.#region;
    const isKnown = (slot: number): boolean => {
      const { version, createIndex } = store.allocations.jobAt(slot);
      // Somebody who stops a sysbatch allocation asks for another run on that node.
      if (isSystemJob(job) && isMigrating(store, slot) && store.allocations.columns.isReplaced.get(slot) === 1)
        return false;
      return (
        version === job.version && createIndex === job.createIndex && store.allocations.clientAt(slot) === "complete"
      );
    };
    const finished = slots.filter((slot) => isKnown(slot) && this.#hasFinished(slot, releaseOf(job).build));
    const done = new Set(finished.map((slot) => this.#workOf(slot)));
    const work = placed.flatMap(({ placements }) =>
      placements.map(({ node, nameIndex }) => (isSystemJob(job) ? store.nodes.idAt(node) : String(nameIndex))),
    );
    this.expect(!work.some((piece) => done.has(piece)), "repetition", "work that is known to be done is placed again");
  }

  /** Names the share of the job that an allocation runs: its node for a system job, and its index otherwise. */
  #workOf(slot: number): string {
    const { allocations, nodes } = this.#region.store;
    const { node, nameIndex } = allocations.columns;
    return isSystemJob(this.#settings) ? nodes.idAt(node.get(slot)) : String(nameIndex.get(slot));
  }

  #hasFinished(slot: number, build: number): boolean {
    const id = this.#region.store.allocations.idAt(slot);
    const instance = this.#region.machines.find(({ instances }) => instances.has(id))?.instances.get(id);
    return instance?.hasFinishedWork === true && instance.release.build === build;
  }

  #checkSuccess(): void {
    const { job, slots, store, wanted } = this.#region;
    if (!job) return;
    this.#stableBuilds.add(releaseOf(job).build);
    this.expect(releaseOf(job).program === "works", "success", "a version that cannot work becomes stable");
    const { allocations } = store;
    const current = slots.filter(
      (slot) => allocations.isLiveAt(slot) && allocations.jobAt(slot).version === job.version,
    );
    const names = new Set(current.map((slot) => allocations.columns.nameIndex.get(slot)));
    this.expect(
      isSystemJob(job) || names.size >= wanted,
      "success",
      `the deployment succeeds with ${names.size} of ${wanted} instances`,
    );
  }

  /** Notices a missing evaluation: the scheduler would change something for a long time, but nobody asks it. */
  #checkIdleness(): void {
    const { job, store, clock, plans } = this.#region;
    const nowMs = clock.nowMs();
    const decision = job && schedule(this.#region.evaluationOf(job), { store, random: new Prng(1), nowMs });
    const changes = decision
      ? decision.placed.length +
        decision.resumed.length +
        decision.stopped.filter(({ slot }) => store.allocations.isLiveAt(slot)).length
      : 0;
    this.#idleSinceMs = changes === 0 || plans === "held" ? Infinity : Math.min(this.#idleSinceMs, nowMs);
    const lastMs = Math.max(...store.evaluationsOf("default", "web").map(({ modifyTimeMs }) => modifyTimeMs));
    this.expect(
      nowMs - Math.max(lastMs, this.#idleSinceMs) < IDLE_MAX_MS,
      "idleness",
      "the scheduler has work to do, but no evaluation",
    );
  }
}
