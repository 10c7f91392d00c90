import type { Result } from "#core/base";
import type { HostVolume } from "#core/model";

export type Provided = Pick<HostVolume, "hostPath" | "capacityBytes">;

/** Creates and deletes the storage of volumes. After a crash, each operation is repeated and must succeed again. */
export interface VolumePlugin {
  readonly version: string;
  /** It is also called to change a volume, and to restore it whenever the agent starts. */
  create(volume: HostVolume): Promise<Result<Provided>>;
  delete(volume: HostVolume): Promise<Result<unknown>>;
}
