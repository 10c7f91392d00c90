import type { Authority, SharingState } from "#core/model";

/**
 * Says whether a region must give up the authority that it knows for another one. Of two authorities that were forced
 * at the same time, the id decides. A first authority never replaces another, because it may be a region that has lost
 * its data and has started again without any rules.
 */
export function supersedes(other: Authority, known: Authority | undefined): boolean {
  return !known || other.epoch > known.epoch || (other.epoch === known.epoch && other.epoch > 1 && other.id > known.id);
}

/**
 * Says whether an authority that the region `from` reports is about this region's rules. The configuration matters only
 * until the region knows an authority.
 */
export function isAboutOwnRules(
  other: Authority,
  from: string,
  known: Authority | undefined,
  configured: string,
): boolean {
  return known ? other.origin === known.origin : [other.origin, other.region, from].includes(configured);
}

/**
 * Returns the authority that follows all those that are known. The first of them determines its origin. If none is
 * known, the origin is the `configured` region, because the other regions accept only an authority that descends from it.
 */
export function successor(
  known: readonly Authority[],
  next: Pick<Authority, "region" | "previous" | "id">,
  configured: string,
): Authority {
  const epoch = Math.max(0, ...known.map((each) => each.epoch)) + 1;
  return { ...next, origin: known[0]?.origin ?? configured, epoch };
}

/** Returns the region from which this one copies the rules, or undefined if there is none. */
export function sourceOf(state: SharingState | undefined, own: string, configured: string): string | undefined {
  const region = state?.authority.region ?? configured;
  if (region !== own) return region;
  return (state?.role === "follower" && state.authority.previous) || undefined;
}
