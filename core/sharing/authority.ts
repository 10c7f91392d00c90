import type { Authority, SharingState } from "#core/model";

/**
 * Whether `other` replaces the authority that a region knows. The higher epoch wins. If two authorities were forced at
 * the same time and have the same epoch, the higher id wins. An authority with epoch 1 never replaces another, because
 * it may be a region that has lost its data and has started again without any rules.
 */
export function supersedes(other: Authority, known: Authority | undefined): boolean {
  return !known || other.epoch > known.epoch || (other.epoch === known.epoch && other.epoch > 1 && other.id > known.id);
}

/**
 * Whether the authority `other`, which the region `from` reports, governs this region's rules. It must have the same
 * origin as the known authority. Until one is known, it is compared with the `configured` authoritative region instead.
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
 * Returns a new authority with a higher epoch than all `known` ones, and with the origin of the first of them. If none
 * is known, the origin is the `configured` region, because the other regions accept only an authority with that origin.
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
