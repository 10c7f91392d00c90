/** A queue whose owners take turns, so that an owner with many items delays the others by only one item at a time. */
export class FairQueue<Item> {
  /** The items of each owner, the oldest first. The first owner has the next turn. */
  readonly #owners = new Map<string, Item[]>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  push(owner: string, item: Item): void {
    const items = this.#owners.get(owner) ?? [];
    items.push(item);
    this.#owners.set(owner, items);
    this.#size++;
  }

  shift(): Item | undefined {
    const [first] = this.#owners;
    if (!first) return undefined;
    const [owner, items] = first;
    this.#owners.delete(owner);
    if (items.length > 1) this.#owners.set(owner, items);
    this.#size--;
    return items.shift();
  }

  /** Removes the newest item of the owner who has the most, unless that would leave fewer than `claimant` is about to have. */
  evictFor(claimant: string): Item | undefined {
    const longest = [...this.#owners.values()].reduce((one, other) => (other.length > one.length ? other : one), []);
    if (longest.length <= (this.#owners.get(claimant)?.length ?? 0) + 1) return undefined;
    this.#size--;
    return longest.pop();
  }
}
