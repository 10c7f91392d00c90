import { Prng } from "#core/base";
import { isDeploymentActive, type Job, ReschedulePolicy, Resources, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { PlanFault, RolloutWorld, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

const PROGRESS_SECONDS = 60;
/** The grace period in which a new leader enforces no progress deadline. */
const GRACE_SECONDS = 30;
const NODES = 4;

/** A simulated series of versions of one job, drawn from a seed. */
interface Plan {
  /** A system job runs once on each node, and its `canary` is a percentage. */
  readonly type: "service" | "system";
  readonly count: number;
  readonly maxParallel: number;
  readonly staggerNs?: number;
  readonly canary: number;
  readonly autoPromote: boolean;
  readonly autoRevert: boolean;
  /** The percentage of new instances that fail or never become healthy. */
  readonly badPercent: number;
  readonly losesNodes: boolean;
  /** The number of times that a failed instance is replaced. */
  readonly attempts: number | "unlimited";
  /** The CPU share of an instance, in MHz. With 1500, the nodes have hardly any room left. */
  readonly cpu: 100 | 1500;
  readonly versions: number;
}

export interface DeploymentSeedResult {
  readonly seed: number;
  readonly successful: number;
  readonly failed: number;
  /** The first violated invariant, with the time at which it was noticed. */
  readonly broken: string | undefined;
  readonly transcript: string;
}

function draw(random: Prng): Plan {
  const service = drawService(random);
  if (random.below(4) > 0) return service;
  const canary = Math.round((100 * service.canary) / service.count);
  return { ...service, type: "system", count: 1, canary, staggerNs: random.below(30) * 1e9 };
}

function drawService(random: Prng): Plan {
  const count = 1 + random.below(6);
  return {
    type: "service",
    count,
    maxParallel: 1 + random.below(3),
    canary: random.below(3) === 0 ? 1 + random.below(count) : 0,
    autoPromote: random.below(2) === 0,
    autoRevert: random.below(2) === 0,
    badPercent: random.below(2) === 0 ? 0 : 5 + random.below(40),
    losesNodes: random.below(4) === 0,
    attempts: random.below(3) === 0 ? "unlimited" : random.below(4),
    cpu: random.below(4) === 0 ? 1500 : 100,
    versions: 1 + random.below(3),
  };
}

function jobOf(plan: Plan, version: number): Job {
  const { maxParallel, canary, autoRevert } = plan;
  const autoPromote = plan.autoPromote && canary > 0;
  const known = { maxParallel, canary, autoRevert, autoPromote, progressDeadlineNs: PROGRESS_SECONDS * 1e9 };
  const resources = empty(Resources, { cpu: plan.cpu, memoryMb: 128 });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [String(version)] }, resources })];
  const reschedulePolicy = empty(ReschedulePolicy, {
    ...(plan.attempts === "unlimited" ? { unlimited: true } : { attempts: plan.attempts, intervalNs: 3600e9 }),
    delayNs: 5e9,
    delayFunction: "exponential",
    maxDelayNs: 30e9,
  });
  const update = empty(UpdateStrategy, { ...known, staggerNs: plan.staggerNs ?? 0 });
  const { type, count } = plan;
  const group = sampleGroup({ count, tasks, update, reschedulePolicy: type === "system" ? null : reschedulePolicy });
  return sampleJob({ type, taskGroups: [group] });
}

/** Rolls out several versions of a job while instances fail, nodes are lost, garbage is collected, and leaders change. */
export function runDeploymentSeed(seed: number): DeploymentSeedResult {
  const random = new Prng(seed);
  const plan = draw(random);
  const world = new RolloutWorld(NODES, seed);
  world.fate = () => {
    if (random.below(100) >= plan.badPercent) return { healthyAfter: 1 + random.below(20) };
    return random.below(2) === 0 ? {} : { failsAfter: 1 + random.below(20) };
  };
  let broken: string | undefined;
  for (let version = 0; version < plan.versions && broken === undefined; version++) {
    try {
      world.register(jobOf(plan, version));
      broken = new Rollout(world, plan, random).run();
    } catch (error) {
      if (!(error instanceof PlanFault)) throw error;
      broken = `${world.seconds} s: ${error.message}`;
    }
  }
  const ended = [...world.store.deployments.values()];
  return {
    seed,
    successful: ended.filter(({ status }) => status === "successful").length,
    failed: ended.filter(({ status }) => status === "failed").length,
    broken,
    transcript: world.takeTranscript(),
  };
}

/** Follows a job second by second until its deployment has ended, including the rollback that a failure may start. */
class Rollout {
  readonly #world: RolloutWorld;
  readonly #plan: Plan;
  readonly #random: Prng;
  /** Whether an instance has failed, was lost or is late, so that fewer than usual may be healthy. */
  #hasTrouble = false;
  #lostNodes = 0;
  /**
   * The number of instances that may start beyond the rollout's steps, because they replace lost ones or run a system
   * job on a new node.
   */
  #additional = 0;
  /** A summary of the deployment's progress. The deadline is reset whenever it changes. */
  #progress = "";
  #deadlineSeconds = 0;

  constructor(world: RolloutWorld, plan: Plan, random: Prng) {
    this.#world = world;
    this.#plan = plan;
    this.#random = random;
    this.#hasTrouble = this.#healthy() < this.#count;
  }

  run(): string | undefined {
    const start = this.#world.seconds;
    const limit = 2 * (2 * this.#count + 2) * (PROGRESS_SECONDS + GRACE_SECONDS);
    while (this.#isActive()) {
      this.#disturb();
      this.#world.pass(1);
      const broken = this.#checkPace() ?? this.#checkDeadline();
      if (broken !== undefined) return `${this.#world.seconds} s: ${broken}`;
      if (this.#world.seconds - start > limit) return `${this.#world.seconds} s: the deployment does not end`;
    }
    return this.#checkEnd();
  }

  /** The number of instances that the job should have now. */
  get #count(): number {
    if (this.#plan.type === "service") return this.#plan.count;
    const { nodes } = this.#world.store;
    let ready = 0;
    for (let slot = 0; slot < nodes.slotEnd; slot++) if (nodes.at(slot)?.status === "ready") ready++;
    return ready;
  }

  #latest() {
    return this.#world.store.latestDeployment("default", "web");
  }

  #isActive(): boolean {
    const latest = this.#latest();
    return latest !== undefined && isDeploymentActive(latest);
  }

  #slots(): number[] {
    const { allocations } = this.#world.store;
    return allocations.ofJob("default", "web").filter((slot) => allocations.isLiveAt(slot));
  }

  #healthy(): number {
    const { allocations } = this.#world.store;
    return this.#slots().filter((slot) => allocations.healthAt(slot) === "healthy").length;
  }

  #disturb(): void {
    if (this.#random.below(40) === 0) this.#withGrace(() => this.#world.changeLeader());
    if (this.#random.below(200) === 0) this.#withGrace(() => this.#world.restart());
    if (this.#plan.type === "system" && this.#random.below(100) === 0) this.#addNode();
    if (this.#plan.losesNodes && this.#lostNodes < NODES - 2 && this.#random.below(60) === 0) this.#loseNode();
    if (this.#random.below(10) === 0) this.#world.collectGarbage();
    // A person promotes the canaries some time after they are healthy.
    if (this.#random.below(20) === 0) this.#promote();
  }

  #withGrace(replaceLeader: () => void): void {
    replaceLeader();
    this.#deadlineSeconds = Math.max(this.#deadlineSeconds, this.#world.seconds + GRACE_SECONDS);
  }

  #addNode(): void {
    this.#hasTrouble = true;
    this.#additional++;
    let number = NODES + 1;
    while (this.#world.store.nodes.get(sampleNode(number).id)) number++;
    this.#world.addNode(number);
  }

  #loseNode(): void {
    const { allocations, nodes } = this.#world.store;
    const name = `node-${++this.#lostNodes}`;
    const isThere = (slot: number): boolean => nodes.at(allocations.columns.node.get(slot))?.name === name;
    this.#hasTrouble = true;
    this.#additional += this.#slots().filter((slot) => this.#isNew(slot) && isThere(slot)).length;
    this.#world.loseNode(this.#lostNodes);
    // Record the lower count of healthy instances now. Otherwise, an instance that becomes healthy in the same second
    // would cancel out the loss, and its progress would go unnoticed.
    this.#checkDeadline();
  }

  #isNew(slot: number): boolean {
    return this.#world.store.allocations.jobAt(slot).version === this.#latest()?.jobVersion;
  }

  #promote(): void {
    const latest = this.#latest();
    const state = latest?.taskGroups?.["web"];
    if (!latest || !state || state.desiredCanaries === 0 || state.promoted) return;
    const payload = { deploymentId: latest.id, all: true, groups: null, evaluation: null };
    if (this.#world.apply({ name: "deploymentPromotion", payload }).outcome.ok) this.#world.evaluate("web");
  }

  /**
   * Checks that the deployment has not outlived its progress deadline. Waiting for a manual promotion resets the
   * deadline.
   */
  #checkDeadline(): string | undefined {
    const latest = this.#latest();
    const state = latest?.taskGroups?.["web"];
    if (!latest || !state || !isDeploymentActive(latest)) return undefined;
    const { healthyAllocs, promoted, desiredCanaries, autoPromote } = state;
    const progress = `${latest.id} ${healthyAllocs} ${promoted}`;
    const waitsForPerson = !promoted && !autoPromote && desiredCanaries > 0 && healthyAllocs >= desiredCanaries;
    const { seconds } = this.#world;
    if (progress !== this.#progress || waitsForPerson) this.#deadlineSeconds = seconds + PROGRESS_SECONDS;
    this.#progress = progress;
    return seconds > this.#deadlineSeconds ? "the deployment has outlived its progress deadline" : undefined;
  }

  /** Checks that the rollout stays within `count`, `canary` and `max_parallel`. */
  #checkPace(): string | undefined {
    const { allocations } = this.#world.store;
    const { type, maxParallel } = this.#plan;
    // The canaries of a system job replace old instances, within `max_parallel`.
    const [count, canary] = [this.#count, type === "system" ? 0 : this.#plan.canary];
    const latest = this.#latest();
    const slots = this.#slots();
    const starting = slots.filter((slot) => this.#isNew(slot) && allocations.healthAt(slot) !== "healthy").length;
    const state = latest?.taskGroups?.["web"];
    const isCanarying = state !== undefined && state.desiredCanaries > 0 && !state.promoted;
    const allowed = (isCanarying && canary > 0 ? canary : maxParallel) + this.#additional;
    const isUpdate = slots.some((slot) => !this.#isNew(slot));
    if (slots.length > count + canary) return `${slots.length} instances run, and ${count} are wanted`;
    if (isUpdate && starting > allowed) return `${starting} new instances are not healthy, and ${allowed} are allowed`;
    this.#hasTrouble ||= (state?.unhealthyAllocs ?? 0) > 0 || this.#world.isBlocked;
    if (this.#hasTrouble || !isUpdate || this.#healthy() >= count - maxParallel) return undefined;
    return `only ${this.#healthy()} of ${count} instances are healthy, without any failure`;
  }

  /**
   * Checks the final state. After a success, every instance must run the new version. After a failure, no canary may be
   * left, and only failed instances may be missing.
   */
  #checkEnd(): string | undefined {
    const latest = this.#latest();
    const { allocations } = this.#world.store;
    const slots = this.#slots();
    if (slots.length > this.#count) return `${slots.length} instances are left, and ${this.#count} are wanted`;
    if (latest?.statusDescription === "") return "the deployment ended without a reason";
    const wanted = allocations.ofJob("default", "web").filter((slot) => allocations.desiredAt(slot) === "run").length;
    if (wanted !== this.#count && !this.#world.isBlocked) return `${wanted} of ${this.#count} instances are wanted`;
    if (latest?.status !== "successful") return undefined;
    const isComplete = slots.every((slot) => allocations.jobAt(slot).version === latest.jobVersion);
    if (isComplete && slots.length === this.#count) return undefined;
    return "the deployment is successful, but not every instance runs the new version";
  }
}
