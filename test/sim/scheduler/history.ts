import { defaultSchedulerConfiguration } from "#core/model";
import type { Decision } from "#core/scheduler";
import { PlanFault, regionBook } from "#test/models";
import { Dice } from "./dice.ts";
import { demand, demandSame, Disagreement, Judge } from "./judge.ts";
import { isRunning, type ModelJob, type ModelNode, type Region } from "./region.ts";
import { jobRow, nodeRow } from "./rows.ts";

const EVENTS = 6;
const JOBS_MAX = 3;

/** Counts what the compared plans contained, to show that the histories reach all kinds of decisions. */
export type Tally = Record<"plans" | "placed" | "stopped" | "updated" | "evicted" | "waiting" | "devices", number>;

/** Applies the same random events to the real state machine and to the model, and compares every plan. */
export class History {
  readonly #book = regionBook();
  readonly #dice: Dice;
  readonly #tally: Tally;
  readonly #region: Region;
  readonly #jobs = new Map<string, ModelJob>();
  readonly #note: ((event: string, details: unknown) => void) | undefined;

  constructor(seed: number, tally: Tally, note?: (event: string, details: unknown) => void) {
    this.#dice = new Dice(seed);
    this.#tally = tally;
    this.#note = note;
    this.#region = {
      nodes: [],
      allocs: [],
      stopping: [],
      algorithm: this.#dice.oneOf("binpack", "spread"),
      mayEvict: !this.#dice.oneIn(3),
    };
  }

  /** Returns the first disagreement, if there is one. */
  run(): string | undefined {
    try {
      this.#play();
      return undefined;
    } catch (error) {
      if (error instanceof Disagreement || error instanceof PlanFault) return error.message;
      return `the code crashed: ${error instanceof Error ? error.stack : String(error)}`;
    }
  }

  #play(): void {
    this.#configure();
    for (let left = this.#dice.oneIn(20) ? 12 : 1 + this.#dice.below(4); left > 0; left--) this.#addNode();
    this.#evaluate(this.#addJob());
    for (let left = EVENTS; left > 0; left--) {
      const job = this.#happen() ?? this.#anyJob();
      // Some evaluations are skipped, because a busy server sees the results of several events at once.
      if (left === 1 || !this.#dice.oneIn(4)) this.#evaluate(job);
    }
  }

  #configure(): void {
    const { algorithm: schedulerAlgorithm, mayEvict } = this.#region;
    const preemptionConfig = {
      systemSchedulerEnabled: mayEvict,
      sysBatchSchedulerEnabled: mayEvict,
      batchSchedulerEnabled: mayEvict,
      serviceSchedulerEnabled: mayEvict,
    };
    const configuration = { ...defaultSchedulerConfiguration(), schedulerAlgorithm, preemptionConfig };
    this.#book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
    this.#note?.("settings", { schedulerAlgorithm, mayEvict });
  }

  /**
   * Applies one random event. Returns the job that the event concerns, or undefined if it concerns no particular job.
   */
  #happen(): ModelJob | undefined {
    const roll = this.#dice.below(12);
    if (roll < 2 && this.#jobs.size < JOBS_MAX) return this.#addJob();
    if (roll < 5) return this.#register(this.#dice.nextVersion(this.#anyJob()));
    if (roll < 7) return this.#endAllocation();
    const node = this.#dice.oneOf(...this.#region.nodes);
    if (roll < 9) this.#switchStatus(node);
    else if (roll < 10) this.#switchEligibility(node);
    else if (roll < 11) this.#registerNode(Object.assign(node, this.#dice.nodeSettings()));
    else this.#addNode();
    return undefined;
  }

  #anyJob(): ModelJob {
    return this.#dice.oneOf(...this.#jobs.values());
  }

  #addJob(): ModelJob {
    return this.#register(this.#dice.job(`job${this.#jobs.size}`));
  }

  #register(job: ModelJob): ModelJob {
    // A job cannot name a pool before a node has created it.
    const hasPool = job.pool !== "special" || this.#region.nodes.some(({ pool }) => pool === "special");
    if (!hasPool) return this.#register({ ...job, pool: "default" });
    this.#note?.("job", job);
    this.#jobs.set(job.id, job);
    this.#book.register(jobRow(job, `entry ${this.#book.entries.length}`));
    return job;
  }

  #addNode(): void {
    const node = this.#dice.node(this.#region.nodes.length);
    this.#region.nodes.push(node);
    this.#registerNode(node);
  }

  #registerNode(node: ModelNode): void {
    this.#note?.("node", node);
    this.#book.addNodes(nodeRow(node));
  }

  #switchStatus(node: ModelNode): void {
    node.isUp = !node.isUp;
    const [nodeId, status] = [this.#book.store.nodes.idAt(node.number), node.isUp ? "ready" : "down"] as const;
    this.#note?.(status, node.name);
    this.#book.apply({
      name: "nodeStatusUpdate",
      payload: { nodeId, status, event: null, evaluatedIndex: 0, evaluations: [] },
    });
  }

  #switchEligibility(node: ModelNode): void {
    node.isEligible = !node.isEligible;
    const nodeId = this.#book.store.nodes.idAt(node.number);
    const eligibility = node.isEligible ? "eligible" : "ineligible";
    this.#note?.(eligibility, node.name);
    this.#book.apply({ name: "nodeEligibility", payload: { nodeId, eligibility, evaluations: [], evaluatedIndex: 0 } });
  }

  #endAllocation(): ModelJob | undefined {
    const running = this.#region.allocs.filter((alloc) => isRunning(alloc) && alloc.node.isUp);
    if (running.length === 0) return undefined;
    const alloc = this.#dice.oneOf(...running);
    alloc.status = alloc.job.type.endsWith("batch") ? this.#dice.oneOf("complete", "failed") : "failed";
    this.#note?.(alloc.status, alloc.slot);
    this.#book.report(alloc.status, [alloc.slot]);
    return this.#jobs.get(alloc.job.id);
  }

  #evaluate(job: ModelJob): void {
    const { allocations, nodes } = this.#book.store;
    const before = this.#book.slots(job.id);
    const decision = this.#book.run({ jobId: job.id, type: job.type });
    const written = this.#book.slots(job.id).filter((slot) => !before.includes(slot));
    this.#note?.(`plan for ${job.id}`, { ...outlineOf(decision), written });
    const placed = new Judge(
      this.#region,
      job,
      decision,
      ({ number }) => nodes.at(number)?.computedClass ?? "",
    ).follow();
    demand(written.length === placed.length, `only ${written.length} of ${placed.length} placements were written`);
    for (const [at, alloc] of placed.entries()) alloc.slot = written[at] as number;
    const live = [...this.#jobs.keys()]
      .flatMap((id) => this.#book.slots(id))
      .filter((slot) => allocations.isLiveAt(slot));
    demandSame("run after the plan", live, this.#region.allocs.filter(isRunning));
    count(this.#tally, decision);
  }
}

function outlineOf({ placed, stopped, moved, queued }: Decision): object {
  const placements = placed.flatMap(({ group, placements: all }) =>
    all.map(({ node, nameIndex, preempted }) => ({ name: `${group.name}[${nameIndex}]`, node, preempted })),
  );
  return { placements, stopped: stopped.map(({ slot }) => slot), moved, queued: Object.fromEntries(queued) };
}

function count(tally: Tally, { placed, stopped, moved, queued }: Decision): void {
  tally.plans++;
  tally.stopped += stopped.length;
  tally.updated += moved.length;
  for (const waiting of queued.values()) tally.waiting += waiting;
  for (const { placements } of placed) {
    tally.placed += placements.length;
    for (const { preempted, usage } of placements) {
      tally.evicted += preempted?.length ?? 0;
      tally.devices += usage.devices?.length ?? 0;
    }
  }
}
