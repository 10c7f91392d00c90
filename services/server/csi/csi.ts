import type { ChangeSet } from "#core/store";
import { CsiClaims } from "./claims.ts";
import { Duties } from "./duties.ts";
import type { CsiPorts } from "./ports.ts";
import { VolumeSecrets } from "./secrets.ts";
import { CsiStorage } from "./storage.ts";
import { CsiVolumes } from "./volumes.ts";

/** The part of a server that deals with CSI. The leader finds its unfinished work in the state, so a new one can continue. */
export class Csi {
  readonly secrets: VolumeSecrets;
  readonly volumes: CsiVolumes;
  readonly claims: CsiClaims;
  readonly storage: CsiStorage;
  readonly #ports: CsiPorts;
  readonly #duties: Duties;
  #isLeader = false;

  constructor(ports: CsiPorts) {
    this.#ports = ports;
    this.#duties = new Duties(ports);
    this.secrets = new VolumeSecrets(ports);
    this.volumes = new CsiVolumes(ports, this.secrets, this.#duties);
    this.claims = new CsiClaims(ports, this.secrets, this.#duties);
    this.storage = new CsiStorage(ports, this.secrets);
  }

  /** Call this when the leadership has changed, and when a snapshot has replaced the state. */
  lead(isLeader: boolean): void {
    this.#isLeader = isLeader;
    this.#duties.clear();
    if (isLeader) for (const { namespace, id } of this.#ports.store().csi.volumes.values()) this.#review(namespace, id);
  }

  changed({ command, rows, allocations: changes }: ChangeSet): void {
    const { csi, allocations } = this.#ports.store();
    if (!this.#isLeader) return;
    if (command === "csiVolumePut")
      for (const { table, namespace, id } of rows) if (table === "csi_volumes") this.#review(namespace, id);
    if (csi.claims.size === 0) return;
    for (const { slot } of changes)
      if (allocations.versionAt(slot).hasCsiVolumes)
        for (const claim of csi.claimsOf(allocations.idAt(slot))) this.claims.review(claim);
  }

  #review(namespace: string, id: string): void {
    this.volumes.review(namespace, id);
    for (const claim of this.#ports.store().csi.claimsOn(namespace, id)) this.claims.review(claim);
  }
}
