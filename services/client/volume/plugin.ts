import type { Result } from "#core/base";
import type { HostVolume } from "#core/model";

export type Provided = Pick<HostVolume, "hostPath" | "capacityBytes">;

/**
 * Creates and deletes the storage of volumes. Both operations must be idempotent, because they are repeated after a
 * crash.
 */
export interface VolumePlugin {
  readonly version: string;
  /** Creates a volume. It is also called to change a volume, and to restore it whenever the agent starts. */
  create(volume: HostVolume): Promise<Result<Provided>>;
  delete(volume: HostVolume): Promise<Result<unknown>>;
}
