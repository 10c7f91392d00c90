import { ok, type Result } from "#core/base";
import { unknownCsiVolume } from "#core/fsm";
import { type CSISnapshot, CSIVolume } from "#core/model";
import type { CsiAnswer } from "#core/rpc";
import { empty } from "#core/schema";
import { type Call, callController, unknownPlugin } from "./controller.ts";
import type { CsiPorts } from "./ports.ts";
import type { VolumeSecrets } from "./secrets.ts";

/** Works with the snapshots and volumes that only the storage provider knows. */
export class CsiStorage {
  readonly #ports: CsiPorts;
  readonly #secrets: VolumeSecrets;

  constructor(ports: CsiPorts, secrets: VolumeSecrets) {
    this.#ports = ports;
    this.#secrets = secrets;
  }

  async createSnapshot(namespace: string, snapshot: CSISnapshot): Promise<Result<CSISnapshot[]>> {
    const { sourceVolumeId } = snapshot;
    const stored = this.#ports.store().csi.get(namespace, sourceVolumeId);
    if (stored?.operation !== "") return unknownCsiVolume(sourceVolumeId);
    const opened = await this.#secrets.open(stored);
    if (!opened.ok) return opened;
    const volume = { ...opened.value, secrets: { ...opened.value.secrets, ...snapshot.secrets } };
    const name = snapshot.name || `${namespace}-${sourceVolumeId}-${this.#ports.clock.nowMs()}`;
    const answer = await callController(this.#ports, {
      operation: "create-snapshot",
      volume,
      snapshot: { ...snapshot, name },
    });
    return answer.ok ? ok((answer.value.snapshots ?? []).map((each) => ({ ...each, name, sourceVolumeId }))) : answer;
  }

  /** Calls the controller of a plugin for something that concerns no registered volume. */
  async call(pluginId: string, secrets: CSIVolume["secrets"], call: Omit<Call, "volume">): Promise<Result<CsiAnswer>> {
    if (!this.#ports.store().csi.plugins.rows.get(pluginId)) return unknownPlugin();
    return callController(this.#ports, { ...call, volume: empty(CSIVolume, { pluginId, secrets }) });
  }
}
