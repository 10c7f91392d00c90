/**
 * Applies a split to a discovery chain, after the provider has compiled it. Wherever the chain ends at instances of the
 * service, these are divided among three subsets, so the routes, splits and failovers of users stay in force.
 */
import { testerMatch } from "#core/canary";
import {
  type ChainNode,
  type ChainTarget,
  type DiscoveryChain,
  healthOf,
  type HealthRow,
  TRIAL_CHECK,
  TRIAL_DEPLOYMENT_KEY,
} from "#core/mesh";
import { baselinePercentAt } from "#core/model";
import type { TrafficSplit } from "#core/native-mesh";

const ALLOC_ID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/;
const roles = ["stable", "baseline", "canary"] as const;
type Role = (typeof roles)[number];
type Route = NonNullable<ChainNode["Routes"]>[number];

/** The parts of an upstream that a split changes. */
export interface Routed {
  readonly chain: DiscoveryChain;
  readonly instances: ReadonlyMap<string, readonly HealthRow[]>;
  readonly mirror: { readonly subset: string; readonly percent: number } | undefined;
}

/** The clusters and instances that `withSplit` has found for a proxy. Each count is the highest of any target. */
export interface SplitFacts {
  /** The names of Envoy's clusters. */
  readonly clusters: { readonly canary: string[]; readonly baseline: string[] };
  healthyCanaries: number;
  hiddenCanaries: number;
  healthyOthers: number;
}

export function emptySplitFacts(): SplitFacts {
  return { clusters: { canary: [], baseline: [] }, healthyCanaries: 0, hiddenCanaries: 0, healthyOthers: 0 };
}

/** Returns the IDs of the deployments whose instances are among those of an upstream. */
export function trialDeploymentsOf({ chain, instances }: Routed, datacenter: string): string[] {
  const local = Object.values(chain.Targets).filter((target) => target.Datacenter === datacenter);
  const rows = local.flatMap(({ ID: id }) => instances.get(id) ?? []);
  return [...new Set(rows.flatMap((row) => row.Service.Meta?.[TRIAL_DEPLOYMENT_KEY] ?? []))];
}

/**
 * Applies a split to an upstream, and records what it finds in `facts`. Returns undefined if the upstream does not lead
 * to the service.
 */
export function withSplit(
  routed: Routed,
  split: TrafficSplit,
  datacenter: string,
  facts: SplitFacts,
): Routed | undefined {
  const splitting = new Splitting(routed, split, facts);
  let isChanged = false;
  for (const [key, node] of Object.entries(routed.chain.Nodes)) {
    const target = node.Resolver && routed.chain.Targets[node.Resolver.Target];
    if (target?.Service !== split.service || target.Datacenter !== datacenter) continue;
    splitting.divide(key, node, target);
    isChanged = true;
  }
  return isChanged ? splitting.finish() : undefined;
}

class Splitting {
  readonly #routed: Routed;
  readonly #split: TrafficSplit;
  readonly #facts: SplitFacts;
  readonly #nodes: Map<string, ChainNode>;
  readonly #targets: Map<string, ChainTarget>;
  readonly #instances: Map<string, readonly HealthRow[]>;
  readonly #roles: ReadonlyMap<string, Role>;
  /** For each divided node that has healthy canaries, the node that leads only to them. */
  readonly #canaryNodes = new Map<string, string>();

  constructor(routed: Routed, split: TrafficSplit, facts: SplitFacts) {
    this.#routed = routed;
    this.#split = split;
    this.#facts = facts;
    this.#nodes = new Map(Object.entries(routed.chain.Nodes));
    this.#targets = new Map(Object.entries(routed.chain.Targets));
    this.#instances = new Map(routed.instances);
    const members = (["baseline", "canary"] as const).flatMap((role) =>
      split[role].allocIds.map((id) => [id, role] as const),
    );
    this.#roles = new Map(members);
  }

  /** Replaces a resolver with a splitter. The stable subset keeps the resolver's cluster, and so its connections. */
  divide(key: string, node: ChainNode, target: ChainTarget): void {
    const rows = this.#rowsOf(target);
    const isUsable = (role: Role): boolean =>
      rows[role].some(isHealthy) || (role === "stable" && node.Resolver?.Failover !== undefined);
    // The heir receives the shares of the subsets that have no healthy instance.
    const heir = roles.find(isUsable) ?? "stable";
    const { canaryPercent } = this.#split;
    const baseline = baselinePercentAt(canaryPercent);
    const shares = { stable: 100 - canaryPercent - baseline, baseline, canary: canaryPercent };
    const orphaned = roles.reduce((sum, role) => (isUsable(role) || role === heir ? sum : sum + shares[role]), 0);
    const splits = roles.map((role) => {
      const own = role === "stable" ? { node, target } : this.#subset(role, node, target);
      this.#nodes.set(`${role}~${key}`, own.node);
      // Envoy gets new endpoints before new weights, so for a moment it may still send requests to a subset that has
      // no healthy instance left. Such a subset is therefore given the heir's instances.
      this.#instances.set(own.target.ID, rows[isUsable(role) ? role : heir]);
      const weight = role === heir ? shares[role] + orphaned : isUsable(role) ? shares[role] : 0;
      return { Weight: weight, NextNode: `${role}~${key}` };
    });
    const { Name: name, LoadBalancer: balancer } = node;
    this.#nodes.set(key, { Type: "splitter", Name: name, Splits: splits, ...(balancer && { LoadBalancer: balancer }) });
    if (isUsable("canary")) this.#canaryNodes.set(key, `canary~${key}`);
  }

  finish(): Routed {
    const { canary, mirrorPercent } = this.#split;
    const start = this.#routeTesters(this.#routed.chain.StartNode);
    const [nodes, targets] = [Object.fromEntries(this.#nodes), Object.fromEntries(this.#targets)];
    const mirrors = mirrorPercent > 0 && this.#canaryNodes.size > 0;
    return {
      chain: { ...this.#routed.chain, StartNode: start, Nodes: nodes, Targets: targets },
      instances: this.#instances,
      mirror: mirrors ? { subset: canary.name, percent: mirrorPercent } : this.#routed.mirror,
    };
  }

  /** Sorts the instances of a target by their roles, and removes the check that hides canaries and the baseline. */
  #rowsOf({ ID: id }: ChainTarget): Record<Role, HealthRow[]> {
    const rows: Record<Role, HealthRow[]> = { stable: [], baseline: [], canary: [] };
    let hidden = 0;
    for (const row of this.#routed.instances.get(id) ?? []) {
      const role = this.#roles.get(ALLOC_ID.exec(row.Service.ID)?.[0] ?? "") ?? "stable";
      const checks =
        role === "stable" ? row.Checks : row.Checks.filter(({ CheckID }) => !CheckID.startsWith(TRIAL_CHECK));
      if (role === "canary" && checks.length < row.Checks.length) hidden++;
      rows[role].push({ ...row, Checks: checks });
    }
    const facts = this.#facts;
    facts.hiddenCanaries = Math.max(facts.hiddenCanaries, hidden);
    facts.healthyCanaries = Math.max(facts.healthyCanaries, rows.canary.filter(isHealthy).length);
    facts.healthyOthers = Math.max(facts.healthyOthers, [...rows.stable, ...rows.baseline].filter(isHealthy).length);
    return rows;
  }

  /**
   * Creates the resolver and the target for the baseline or the canaries. The resolver gets no failover, because Envoy
   * would otherwise count the answers of other instances in the statistics of this subset.
   */
  #subset(role: "baseline" | "canary", node: ChainNode, of: ChainTarget): { node: ChainNode; target: ChainTarget } {
    const { name: subset } = this.#split[role];
    const name = `${subset}${of.ServiceSubset ? "-" : "."}${of.Name}`;
    const target = { ...of, ID: `${role}~${of.ID}`, ServiceSubset: subset, Name: name };
    this.#targets.set(target.ID, target);
    this.#facts.clusters[role].push(name);
    const { Failover: _failover, ...resolver } = node.Resolver ?? { ConnectTimeout: "" };
    return { node: { ...node, Resolver: { ...resolver, Target: target.ID } }, target };
  }

  /** Inserts before each route one copy per tester, which leads to the canaries. Returns the new start node. */
  #routeTesters(start: string): string {
    const { testers } = this.#split;
    if (testers.length === 0) return start;
    const routes = (this.#nodes.get(start)?.Routes ?? [{ NextNode: start }]).flatMap((route: Route): Route[] => {
      const [next, http] = [this.#forTesters(route.NextNode), route.Definition?.Match?.HTTP];
      const copies = (next === route.NextNode ? [] : testers).map((tester) => {
        const match = { HTTP: { ...http, Header: [...(http?.Header ?? []), testerMatch(tester)] } };
        return { Definition: { ...route.Definition, Match: match }, NextNode: next };
      });
      return [...copies, route];
    });
    this.#nodes.set(`testers~${start}`, { Type: "router", Name: start, Routes: routes });
    return `testers~${start}`;
  }

  /**
   * Returns a variant of the node `key` that leads to the canaries instead of the whole service. It looks only one
   * level deep, because providers flatten nested splitters.
   */
  #forTesters(key: string): string {
    const node = this.#routed.chain.Nodes[key];
    if (!node?.Splits?.some(({ NextNode: next }) => this.#canaryNodes.has(next)))
      return this.#canaryNodes.get(key) ?? key;
    const splits = node.Splits.map((each) => ({
      ...each,
      NextNode: this.#canaryNodes.get(each.NextNode) ?? each.NextNode,
    }));
    this.#nodes.set(`canary~${key}`, { ...node, Splits: splits });
    return `canary~${key}`;
  }
}

function isHealthy(row: HealthRow): boolean {
  return healthOf(row) !== "critical";
}
