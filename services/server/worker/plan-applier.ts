import type { Logger, Random, Result } from "#core/base";
import { ok } from "#core/base";
import { type Command, type Outcome, type PlanResult, slotsOf } from "#core/fsm";
import { type Evaluation, hasEnded } from "#core/model";
import { planEntries, type PlanVerdict } from "#core/pipeline";
import { type Decision, pendingCharge } from "#core/scheduler";
import { type ChangeSet, type Charge, type QuotaAccount, type Store, type Usage, UsageChanges } from "#core/store";

export interface PlanApplierPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<{ readonly outcome: Outcome }>>;
  /** Returns the write of a report that an allocation has ended, if one is under way. */
  readonly endUnderway?: ((allocId: string) => Promise<unknown> | undefined) | undefined;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * A plan to write. `finished` holds the completed evaluation and its follow-ups, which are written only if the whole
 * plan is.
 */
export interface SubmittedPlan {
  readonly evaluation: Evaluation;
  readonly decision: Decision;
  /** The result of the plan check. No other plan may have been submitted since the check began. */
  readonly verdict: PlanVerdict;
  readonly finished: readonly Evaluation[];
  /** The index of the state when the scheduler began. */
  readonly snapshotIndex: number;
}

/**
 * The result of a plan. "complete": the whole plan and its evaluations are written. "progress": a part of it is
 * written, or a report has made it obsolete. "stuck": no placement fitted.
 */
export type PlanOutcome = "complete" | "progress" | "stuck";

/**
 * Writes plans to the log. All plans pass through this class, which counts the resources of plans that are still being
 * written. Workers can therefore schedule in the meantime, and no two plans use the same room.
 */
export class PlanApplier {
  readonly #ports: PlanApplierPorts;
  readonly #plans = new Map<string, PlanInFlight>();
  #store: Store | undefined;
  #inFlight: UsageChanges | undefined;

  constructor(ports: PlanApplierPorts) {
    this.#ports = ports;
  }

  /** The resources that are needed by plans that are still being written. */
  inFlight(): UsageChanges {
    const store = this.#ports.store();
    if (this.#inFlight === undefined || this.#store !== store) {
      this.#store = store;
      this.#inFlight = new UsageChanges(store.nodes);
      this.#inFlight.pendingCharges = (quota) => [...this.#plans.values()].map((plan) => plan.chargeTo(quota));
    }
    return this.#inFlight;
  }

  /**
   * Writes the part of a plan that still fits. If that is the whole plan, the last entry also contains the finished
   * evaluations.
   */
  async submit({
    evaluation,
    decision,
    verdict,
    finished,
    snapshotIndex,
  }: SubmittedPlan): Promise<Result<PlanOutcome>> {
    const store = this.#ports.store();
    const { accepted, taken, refused } = verdict;
    if (verdict.exceededQuota !== undefined) return ok("stuck");
    if (refused.size > 0) this.#logRefusals(evaluation, refused);
    const entries = planEntries(store, { evaluation, decision, accepted }, this.#ports.random);
    const plan = new PlanInFlight(this.inFlight(), taken, (quota, applied) =>
      pendingCharge(store, quota, { ...decision, placed: accepted }, applied),
    );
    this.#plans.set(evaluation.id, plan);
    try {
      const late = await this.#write(plan, entries, refused.size === 0 ? finished : [], snapshotIndex);
      if (!late.ok) return late;
      if (late.value === "obsolete") return ok("progress");
      if (refused.size === 0 && late.value === 0) return ok("complete");
      return ok(taken.length > late.value ? "progress" : "stuck");
    } finally {
      this.#plans.delete(evaluation.id);
      plan.releaseAll();
    }
  }

  /**
   * Stops counting the resources of an applied entry as in flight, because the nodes' usage totals now include them. It
   * must be called before all other listeners, which would otherwise count them twice.
   */
  applied({ allocations }: ChangeSet): void {
    const placed = allocations.find(({ event }) => event === "placed");
    if (placed) this.#plans.get(this.#ports.store().allocations.evaluationAt(placed.slot))?.releaseWritten();
  }

  /**
   * Writes the entries one after the other, and returns the number of placements that were refused when they were
   * applied. The last entry carries the finished evaluations, unless an earlier one had such a refusal.
   */
  async #write(
    plan: PlanInFlight,
    entries: Iterator<PlanResult>,
    finished: readonly Evaluation[],
    snapshotIndex: number,
  ): Promise<Result<number | "obsolete">> {
    let late = 0;
    let entry = entries.next();
    const isEmpty = entry.done;
    while (!entry.done) {
      const ends = this.#overlookedEnds(entry.value, snapshotIndex);
      if (ends.length > 0) return Promise.all(ends).then(() => ok("obsolete"));
      plan.write(entry.value);
      const following = entries.next();
      const evaluations = following.done && late === 0 ? finished : [];
      const written = await this.#ports.propose({ name: "planResult", payload: { ...entry.value, evaluations } });
      if (!written.ok) return written;
      plan.releaseWritten();
      late += written.value.outcome.refusedPlacements ?? 0;
      entry = following;
    }
    if (!isEmpty || finished.length === 0) return ok(late);
    const written = await this.#ports.propose({ name: "evaluationUpdate", payload: { evaluations: finished } });
    return written.ok ? ok(0) : written;
  }

  /**
   * Finds the reports of ends that would enter the log ahead of an entry that marks the same allocations as lost or
   * unknown. The entry would replace their outcome, and finished work would run again, so the rest of the plan must be
   * made anew once they are written.
   */
  #overlookedEnds({ stopped }: PlanResult, snapshotIndex: number): Promise<unknown>[] {
    const store = this.#ports.store();
    const { allocations } = store;
    const slots = (stopped ?? []).flatMap(({ ids, clientStatus }) => (clientStatus ? slotsOf(store, ids) : []));
    return slots.flatMap((slot) => {
      const isWritten =
        hasEnded(allocations.clientAt(slot)) && allocations.columns.modifyIndex.get(slot) > snapshotIndex;
      return isWritten ? Promise.resolve() : (this.#ports.endUnderway?.(allocations.idAt(slot)) ?? []);
    });
  }

  #logRefusals(evaluation: Evaluation, refused: ReadonlyMap<number, string>): void {
    const { nodes } = this.#ports.store();
    const reasons = Object.fromEntries([...refused].map(([slot, reason]) => [nodes.idAt(slot), reason]));
    this.#ports.logger.log("debug", "plan refused on nodes", { evalId: evaluation.id, refused: reasons });
  }
}

type PendingCharge = (quota: QuotaAccount, appliedPlacements: number) => Charge;

/** The resources that one plan takes from nodes until its entries have been applied. */
class PlanInFlight {
  readonly #changes: UsageChanges;
  readonly #takes: readonly { readonly node: number; readonly usage: Usage }[];
  readonly #pendingCharge: PendingCharge;
  #released = 0;
  /** The number of placements in the entries that have been proposed to the log so far. */
  #written = 0;

  constructor(
    changes: UsageChanges,
    takes: readonly { readonly node: number; readonly usage: Usage }[],
    charge: PendingCharge,
  ) {
    this.#pendingCharge = charge;
    this.#changes = changes;
    this.#takes = takes;
    for (const { node, usage } of takes) changes.take(node, usage);
  }

  chargeTo(quota: QuotaAccount): Charge {
    return this.#pendingCharge(quota, this.#released);
  }

  write({ placed }: PlanResult): void {
    for (const { count } of placed ?? []) this.#written += count;
  }

  releaseWritten(): void {
    this.#release(this.#written);
  }

  releaseAll(): void {
    this.#release(this.#takes.length);
  }

  #release(end: number): void {
    for (; this.#released < end; this.#released++) {
      const { node, usage } = this.#takes[this.#released] as { node: number; usage: Usage };
      this.#changes.untake(node, usage);
    }
  }
}
