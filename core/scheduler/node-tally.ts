import type { AllocMetric } from "#core/model";
import type { Store } from "#core/store";
import { INELIGIBLE_CLASS } from "./feasibility.ts";
import type { Fit, Refusal } from "./fit.ts";
import { MetricBuilder } from "./metric.ts";
import { NodeMemo } from "./node-memo.ts";

/** The findings about the nodes of one computed class. The counts are reset when they are added to the metric. */
interface ClassTally {
  readonly datacenter: string;
  readonly nodeClass: string;
  /** Whether the class can run the group. It is undefined until one of its nodes has been checked. */
  isFeasible: boolean | undefined;
  available: number;
  /** The latest refusal, and the number of nodes in a row that were refused for this reason. */
  refusal: Refusal | undefined;
  refused: number;
}

const BY_CLASS: Refusal = { kind: "filtered", reason: INELIGIBLE_CLASS };

/**
 * Checks the candidates for a group and counts the outcomes. Feasibility is checked once for each class, where
 * possible.
 */
export class NodeTally {
  readonly #store: Store;
  readonly #fit: Fit;
  readonly #metric: MetricBuilder;
  readonly #all: ClassTally[] = [];
  readonly #classes: NodeMemo<ClassTally>;

  constructor(store: Store, fit: Fit, pool: string) {
    this.#store = store;
    this.#fit = fit;
    this.#metric = new MetricBuilder(pool);
    this.#classes = new NodeMemo<ClassTally>(store, "class", ({ datacenter, nodeClass }) => {
      const tally = { datacenter, nodeClass, isFeasible: undefined, available: 0, refusal: undefined, refused: 0 };
      this.#all.push(tally);
      return tally;
    });
  }

  /** Counts a node as considered, and returns the reason why it cannot take an allocation, if there is one. */
  check(slot: number): Refusal | undefined {
    const fit = this.#fit;
    const tally = this.#classes.at(slot);
    if (tally === undefined) return fit.refuse(slot);
    tally.available++;
    if (tally.isFeasible === false) return BY_CLASS;
    return tally.isFeasible && fit.isDecidedByClass ? fit.refuseAgain(slot) : this.#checkFully(slot, tally);
  }

  #checkFully(slot: number, tally: ClassTally): Refusal | undefined {
    const fit = this.#fit;
    const refusal = fit.refuse(slot);
    tally.isFeasible ??= fit.feasibility.classes.get(this.#store.nodes.at(slot)?.computedClass ?? "");
    return refusal;
  }

  refused(slot: number, refusal: Refusal): void {
    const tally = this.#classes.at(slot);
    if (tally === undefined) return;
    if (tally.refusal?.reason !== refusal.reason) {
      this.#flush(tally);
      tally.refusal = refusal;
    }
    tally.refused++;
  }

  metric(): AllocMetric {
    for (const tally of this.#all) this.#flush(tally);
    return this.#metric.finish(this.#fit.ask);
  }

  #flush(tally: ClassTally): void {
    if (tally.available > 0) this.#metric.available(tally.datacenter, tally.available);
    if (tally.refusal && tally.refused > 0) this.#metric.refused(tally.refusal, tally.nodeClass, tally.refused);
    tally.available = 0;
    tally.refused = 0;
  }
}
