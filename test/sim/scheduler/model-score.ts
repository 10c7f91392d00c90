/**
 * Scores nodes as docs/reference/scheduling.md describes it. Nothing is cached: each score recounts the allocations.
 */
import { loadWith, meets } from "./model-fit.ts";
import {
  isOfGroup,
  isRunning,
  type ModelNode,
  type ModelSpread,
  type Property,
  type Region,
  sum,
  type Work,
} from "./region.ts";

export class Scoring {
  readonly #region: Region;
  readonly #work: Work;
  readonly #considered: readonly ModelNode[];
  readonly #spreads: readonly ModelSpread[];
  readonly #affinities: Work["job"]["rules"]["affinities"];

  /** Spreads compare the property values of the nodes in `considered`. */
  constructor(region: Region, work: Work, considered: readonly ModelNode[]) {
    this.#region = region;
    this.#work = work;
    this.#considered = considered;
    this.#spreads = [...work.job.rules.spreads, ...work.group.rules.spreads];
    this.#affinities = [...work.job.rules.affinities, ...work.group.rules.affinities];
  }

  /**
   * Returns the candidates for scoring. If an even spread is the only preference, these are the nodes whose value of
   * its property has the fewest allocations.
   */
  competitors(nodes: readonly ModelNode[]): readonly ModelNode[] {
    const [spread, ...others] = this.#spreads;
    if (!spread || spread.targets.length + others.length + this.#affinities.length > 0) return nodes;
    const countOf = (node: ModelNode): number =>
      node[spread.property] === undefined ? Infinity : this.#count(spread.property, node);
    const fewest = Math.min(...nodes.map(countOf));
    return nodes.filter((node) => countOf(node) === fewest);
  }

  mean(node: ModelNode): number {
    const scores = [...this.scores(node).values()];
    return sum(scores) / scores.length;
  }

  scores(node: ModelNode): Map<string, number> {
    const load = loadWith(this.#work, node, this.#region.allocs.filter(isRunning));
    const powers = 10 ** (1 - load.cpu / node.cpu) + 10 ** (1 - load.memory / node.memory);
    const scores = new Map([["binpack", (this.#region.algorithm === "spread" ? powers - 2 : 20 - powers) / 18]]);
    const there = this.#count("name", node);
    if (there > 0) scores.set("job-anti-affinity", -(there + 1) / this.#work.group.count);
    const weights = sum(this.#affinities.map(({ weight }) => Math.abs(weight)));
    const met = this.#affinities.filter((affinity) => meets(node, affinity));
    if (weights > 0) scores.set("node-affinity", sum(met.map(({ weight }) => weight)) / weights);
    const boost = sum(this.#spreads.map((spread) => this.#boost(spread, node)));
    if (boost !== 0) scores.set("allocation-spread", boost);
    return scores;
  }

  /** Counts the running allocations of the group on all nodes that have the same value of `property` as `node`. */
  #count(property: Property, node: ModelNode): number {
    const ours = this.#region.allocs.filter((alloc) => isRunning(alloc) && isOfGroup(alloc, this.#work));
    return ours.filter((alloc) => alloc.node[property] === node[property]).length;
  }

  #boost(spread: ModelSpread, node: ModelNode): number {
    const { property, targets } = spread;
    if (node[property] === undefined) return -1;
    const all = this.#considered.filter((each) => each[property] !== undefined);
    if (targets.length === 0)
      return evenBoost(
        this.#count(property, node),
        all.map((each) => this.#count(property, each)),
      );
    const isUnwanted = targets.some(({ value, percent }) => value === node[property] && percent === 0);
    return isUnwanted
      ? Math.min(-1, ...all.map((each) => this.#targetBoost(spread, each)))
      : this.#targetBoost(spread, node);
  }

  #targetBoost({ property, targets, weight }: ModelSpread, node: ModelNode): number {
    const remainder = 100 - sum(targets.map(({ percent }) => percent));
    const percent = targets.find(({ value }) => value === node[property])?.percent ?? remainder;
    const wanted = (percent / 100) * this.#work.group.count;
    const share = weight / sum(this.#spreads.map((spread) => spread.weight));
    return wanted === 0 ? -1 : ((wanted - this.#count(property, node) - 1) / wanted) * share;
  }
}

function evenBoost(here: number, all: readonly number[]): number {
  const used = all.filter((count) => count > 0);
  if (used.length === 0) return 0;
  const [least, most] = [Math.min(...used), Math.max(...used)];
  if (here !== least) return (least - here) / least;
  return least === most ? -1 : (most - least) / least;
}
