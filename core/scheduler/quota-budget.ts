import { AllocMetric, type Job, type TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import { addCharge, type Charge, type QuotaAccount, type Store, type UsageChanges } from "#core/store";
import type { PlaceBatch } from "./batches.ts";
import { committedUsage } from "./quota-charges.ts";
import type { GroupPlan } from "./reconcile.ts";
import { eachInSteps, filterInSteps, type Steps } from "./steps.ts";
import type { SystemGroupPlan } from "./system.ts";

export interface QuotaShortage {
  readonly quota: string;
  /** The smallest amount that was refused, by the name of the resource. */
  readonly needed: Readonly<Record<string, number>>;
}

/** A group of the version that is being scheduled, or of the earlier version `job`. */
interface Wanted {
  readonly group: TaskGroup;
  readonly job?: Job | undefined;
}

type Plan = GroupPlan | SystemGroupPlan;

const FREE: Charge = [];

/**
 * Decides how much of one plan the quota allows, before nodes are chosen. A plan may always use what it frees itself, so a
 * job can be updated and moved even if its quota is used up or has been lowered.
 */
export class QuotaBudget {
  readonly #store: Store;
  readonly #job: Job;
  readonly #quota: QuotaAccount;
  readonly #used: number[];
  readonly #ceilings: Charge;
  /** The old allocations that no longer count, because their replacements have been charged. */
  readonly #exchanged = new Set<number>();
  readonly #refusals = new Map<string, { readonly reasons: readonly string[]; count: number }>();
  readonly #needed = new Map<string, number>();

  static of(store: Store, job: Job, inFlight: UsageChanges | undefined): QuotaBudget | undefined {
    const quota = store.quotas.of(job.namespace);
    return quota && new QuotaBudget(store, job, quota, committedUsage(quota, inFlight));
  }

  private constructor(store: Store, job: Job, quota: QuotaAccount, used: number[]) {
    this.#store = store;
    this.#job = job;
    this.#quota = quota;
    this.#used = used;
    this.#ceilings = quota.meters.map(({ limit }, at) => Math.max(limit, used[at] ?? 0));
  }

  /** Removes the updates that do not fit, so that their old allocations keep running. `slots` are all allocations of the job. */
  *limitUpdates(plans: readonly Plan[], slots: readonly number[]): Steps<Plan[]> {
    const groups = new Set(plans.map(({ group }) => group.name));
    const stopped = new Set(plans.flatMap(({ stop }) => stop.map(({ slot }) => slot)));
    yield* eachInSteps(slots, (slot) => {
      if (stopped.has(slot) || !groups.has(this.#store.allocations.groupAt(slot)))
        addCharge(this.#used, this.#chargeAt(slot), -1);
    });
    // This first pass charges the updates that fit. The others are tried again below before they are refused, because a
    // later group may shrink and make room for them.
    for (const { group, destructive } of plans)
      yield* eachInSteps(destructive, (slot) => {
        if (this.#take(this.#chargeOf({ group }), this.#chargeAt(slot))) this.#exchanged.add(slot);
      });
    const limited: Plan[] = [];
    for (const plan of plans) limited.push(yield* this.#limitGroup(plan));
    return limited;
  }

  *limitBatch(batch: PlaceBatch): Steps<PlaceBatch> {
    return { ...batch, places: yield* filterInSteps(batch.places, ({ previous }) => this.reserve(batch, previous)) };
  }

  /** Charges a new allocation to the quota. Returns false if it does not fit. */
  reserve(wanted: Wanted, previous: number | undefined): boolean {
    return (previous !== undefined && this.#exchanged.delete(previous)) || this.#takeOrRefuse(wanted, FREE);
  }

  /** Charges the new version of an allocation instead of the old one. Returns false if it does not fit. */
  exchange(slot: number, group: TaskGroup): boolean {
    const fits = this.#exchanged.has(slot) || this.#takeOrRefuse({ group }, this.#chargeAt(slot));
    if (fits) this.#exchanged.add(slot);
    return fits;
  }

  /** Undoes `reserve` for an allocation that has found no node. */
  refund(wanted: Wanted): void {
    addCharge(this.#used, this.#chargeOf(wanted), -1);
  }

  /** Charges an old allocation again after its replacement was refunded. Returns false if it no longer fits. */
  keep(slot: number): boolean {
    return this.#take(this.#chargeAt(slot), FREE);
  }

  /** Adds the allocations that the quota refused to `failures` and `queued`. Returns the shortage, if there is one. */
  reportRefusals(failures: Map<string, AllocMetric>, queued: Map<string, number>): QuotaShortage | undefined {
    if (this.#refusals.size === 0) return undefined;
    for (const [group, { reasons, count }] of this.#refusals) {
      const total = (queued.get(group) ?? 0) + count;
      queued.set(group, total);
      failures.set(group, {
        ...(failures.get(group) ?? empty(AllocMetric)),
        quotaExhausted: reasons,
        coalescedFailures: total - 1,
      });
    }
    return { quota: this.#quota.spec.name, needed: Object.fromEntries(this.#needed) };
  }

  *#limitGroup(plan: Plan): Steps<Plan> {
    const { allocations } = this.#store;
    const inPlace = yield* filterInSteps(
      plan.inPlace,
      (slot) => !allocations.isLiveAt(slot) || this.#takeOrRefuse(plan, this.#chargeAt(slot)),
    );
    const refused = new Set<number | undefined>(
      yield* filterInSteps(plan.destructive, (slot) => !this.exchange(slot, plan.group)),
    );
    const limited = { ...plan, inPlace, destructive: plan.destructive.filter((slot) => !refused.has(slot)) };
    return "pace" in limited
      ? { ...limited, steps: limited.steps.filter(({ previous }) => !refused.has(previous)) }
      : limited;
  }

  #takeOrRefuse(wanted: Wanted, freed: Charge): boolean {
    const charge = this.#chargeOf(wanted);
    if (this.#take(charge, freed)) return true;
    const known = this.#refusals.get(wanted.group.name);
    const reasons: string[] = [];
    for (const [at, { name, limit }] of this.#quota.meters.entries()) {
      const growth = (charge[at] ?? 0) - (freed[at] ?? 0);
      if (this.#fits(at, growth)) continue;
      this.#needed.set(name, Math.min(growth, this.#needed.get(name) ?? Infinity));
      if (!known) reasons.push(`${name} exhausted (${(this.#used[at] ?? 0) + growth} needed > ${limit} limit)`);
    }
    if (known) known.count++;
    else this.#refusals.set(wanted.group.name, { reasons, count: 1 });
    return false;
  }

  #take(charge: Charge, freed: Charge): boolean {
    if (!charge.every((amount, at) => this.#fits(at, amount - (freed[at] ?? 0)))) return false;
    addCharge(this.#used, charge, 1);
    addCharge(this.#used, freed, -1);
    return true;
  }

  #fits(meter: number, growth: number): boolean {
    return (this.#used[meter] ?? 0) + growth <= (this.#ceilings[meter] ?? 0);
  }

  #chargeOf({ job = this.#job, group }: Wanted): Charge {
    return this.#quota.chargeOf(job, group);
  }

  #chargeAt(slot: number): Charge {
    const { allocations } = this.#store;
    return allocations.isLiveAt(slot) ? this.#chargeOf(allocations.versionAt(slot)) : FREE;
  }
}
