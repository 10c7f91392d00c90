import { isHttp } from "#core/mesh";
import type { TrafficSplit } from "#core/native-mesh";
import { emptySplitFacts, type SplitFacts, trialDeploymentsOf, withSplit } from "#core/progressive";
import type { MeshSnapshot, Upstream } from "#integrations/envoy";

/** A split that concerns a proxy. */
export interface AppliedSplit {
  readonly deploymentId: string;
  readonly split: TrafficSplit;
  readonly facts: SplitFacts;
  /** Says why the proxy cannot follow the split. It is empty if the proxy can. */
  refusal: string;
}

/** Returns the IDs of the progressive deployments whose instances a proxy can reach. */
export function deploymentsIn(snapshot: MeshSnapshot): Set<string> {
  const ids = new Set<string>();
  withUpstreams(snapshot, (upstream) => {
    for (const id of deploymentsOf(upstream, snapshot.datacenter)) ids.add(id);
    return upstream;
  });
  return ids;
}

/** Applies splits, which are listed by deployment ID. If several concern the same service, only one is applied. */
export function withSplits(
  snapshot: MeshSnapshot,
  deployments: ReadonlyMap<string, readonly TrafficSplit[]>,
): { readonly snapshot: MeshSnapshot; readonly applied: readonly AppliedSplit[] } {
  const applied = new Set<AppliedSplit>();
  const all = [...deployments].flatMap(([deploymentId, splits]) =>
    splits.map((split) => unapplied(deploymentId, split)),
  );
  const changed = withUpstreams(snapshot, (original) => {
    let upstream = original;
    // Services of different namespaces may have the same name, so a deployment with instances here is preferred.
    const present = deploymentsOf(original, snapshot.datacenter);
    const rank = ({ deploymentId }: AppliedSplit): number => Number(!present.includes(deploymentId));
    const done = new Set<string>();
    for (const each of all.toSorted((left, right) => rank(left) - rank(right))) {
      const { split, facts } = each;
      const routed = done.has(split.service) ? undefined : withSplit(upstream, split, snapshot.datacenter, facts);
      if (!routed) continue;
      done.add(split.service);
      applied.add(each);
      if (isHttp(upstream.chain.Protocol)) upstream = { ...upstream, ...routed };
      else if (rank(each) === 0)
        each.refusal = `requests can be split only with HTTP; set Protocol = "http" in the service-defaults entry of ${split.service}`;
    }
    return upstream;
  });
  return { snapshot: changed, applied: [...applied] };
}

/** A change replaces only the upstreams that it concerns, so the instances of the others need not be searched again. */
const knownDeployments = new WeakMap<Upstream, readonly string[]>();

function deploymentsOf(upstream: Upstream, datacenter: string): readonly string[] {
  const ids = knownDeployments.get(upstream) ?? trialDeploymentsOf(upstream, datacenter);
  knownDeployments.set(upstream, ids);
  return ids;
}

function unapplied(deploymentId: string, split: TrafficSplit): AppliedSplit {
  return { deploymentId, split, facts: emptySplitFacts(), refusal: "" };
}

function withUpstreams(snapshot: MeshSnapshot, change: (upstream: Upstream) => Upstream): MeshSnapshot {
  const inside = <T extends { readonly upstream: Upstream }>(each: T): T => ({
    ...each,
    upstream: change(each.upstream),
  });
  if (snapshot.kind === "ingress-gateway")
    return {
      ...snapshot,
      listeners: snapshot.listeners.map((each) => ({ ...each, services: each.services.map(inside) })),
    };
  if (snapshot.kind !== "connect-proxy") return snapshot;
  const { upstreams, transparent } = snapshot;
  return {
    ...snapshot,
    upstreams: upstreams.map(change),
    transparent: transparent && { ...transparent, destinations: transparent.destinations.map(inside) },
  };
}
