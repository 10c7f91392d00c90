import { type Buggify, crc32c, neverBuggify, Prng, utf8Encode } from "#core/base";

/** The places in the code that took their rare path, and how often. */
export type SitesFired = Map<string, number>;

/**
 * Returns the function that decides when the code takes a rare path. With `isOn`, the seed activates half of the call
 * sites, and an active site takes its rare path a quarter of the time.
 */
export function buggifyOf(seed: number, isOn: boolean, fired: SitesFired): Buggify {
  if (!isOn) return neverBuggify;
  const random = new Prng(seed * 23 + 11);
  const sites = new Map<string, boolean>();
  return (site) => {
    let isOnHere = sites.get(site);
    if (isOnHere === undefined) {
      isOnHere = (crc32c(utf8Encode(site), seed) & 1) === 1;
      sites.set(site, isOnHere);
    }
    if (!isOnHere || random.below(4) > 0) return false;
    fired.set(site, (fired.get(site) ?? 0) + 1);
    return true;
  };
}
