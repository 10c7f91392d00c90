import type { HostVolume, StoredVariable } from "#core/model";

export const MIB = 1024 * 1024;

/**
 * Returns the size of a variable for quotas. The path counts too, because a variable that is only a lock has no items.
 */
export function variableSizeBytes({ path, encrypted }: StoredVariable): number {
  return path.length + (encrypted?.data.length ?? 0);
}

/** Returns the largest size that a volume has or that its plugin may give it. */
export function volumeSizeMib(volume: HostVolume): number {
  return Math.ceil(
    Math.max(volume.capacityBytes, volume.requestedCapacityMinBytes, volume.requestedCapacityMaxBytes) / MIB,
  );
}

/** Running sums by key. A sum of zero takes no memory. */
export class Sums {
  readonly #sums = new Map<string, number>();

  get(key: string): number {
    return this.#sums.get(key) ?? 0;
  }

  add(key: string, amount: number): void {
    const sum = this.get(key) + amount;
    if (sum === 0) this.#sums.delete(key);
    else this.#sums.set(key, sum);
  }
}
