import type { NodeDevice, NodeDeviceResource } from "#core/model";

/** The maximum number of offers that one search tries. Without a limit, the search could take exponential time. */
const ATTEMPTS_MAX = 200;

export interface Instance {
  /** The result of `deviceInstanceName`. */
  readonly name: string;
  readonly device: NodeDevice;
  /** The total weight of the affinities that the instance meets. */
  readonly weight: number;
}

/** The instances of one model that could serve one `device` block, the most preferred first. */
export interface Offer {
  readonly task: string;
  readonly count: number;
  readonly model: NodeDeviceResource;
  readonly instances: readonly Instance[];
}

/** The offer through which each chosen instance is given, by the name of the instance. */
type Owners = Map<string, Offer>;

/**
 * Accepts one offer for each block, so that no instance is given twice. Returns the accepted offers with only their
 * chosen instances, or undefined if there is no such choice. Earlier blocks get their preferred offers, unless that would
 * leave too little for a later block.
 */
export function matchOffers(blocks: readonly (readonly Offer[])[]): readonly Offer[] | undefined {
  if (blocks.some((offers) => offers.length === 0)) return undefined;
  let attemptsLeft = ATTEMPTS_MAX;
  const extend = (accepted: readonly Offer[], before: Owners): readonly Offer[] | undefined => {
    const offers = blocks[accepted.length];
    if (!offers) return accepted.map((offer) => ownedPart(offer, before));
    for (const offer of offers) {
      if (attemptsLeft-- <= 0) return undefined;
      const owners = new Map(before);
      const found = claimAll(offer, owners) && extend([...accepted, offer], owners);
      if (found) return found;
    }
    return undefined;
  };
  return extend([], new Map());
}

function ownedPart(offer: Offer, owners: Owners): Offer {
  const owned = offer.instances.filter(({ name }) => owners.get(name) === offer);
  return { ...offer, instances: owned };
}

function claimAll(offer: Offer, owners: Owners): boolean {
  for (let left = offer.count; left > 0; left--) if (!claimOne(offer, owners, new Set())) return false;
  return true;
}

/** Gives an offer one more instance. If none is left, it takes one from an offer that can get another instead. */
function claimOne(offer: Offer, owners: Owners, asked: Set<Offer>): boolean {
  if (asked.has(offer)) return false;
  asked.add(offer);
  const claimed =
    offer.instances.find(({ name }) => !owners.has(name)) ??
    offer.instances.find(({ name }) => claimOne(owners.get(name) as Offer, owners, asked));
  if (claimed) owners.set(claimed.name, offer);
  return claimed !== undefined;
}
