import { err, ok, REDACTED, type Result, utf8Decode } from "#core/base";
import { CSIVolume, type StoredCsiVolume } from "#core/model";
import { empty } from "#core/schema";
import type { KeyUser } from "#server/keyring";
import type { CsiPorts } from "./ports.ts";

type Hidden = Pick<CSIVolume, "secrets" | "mountOptions">;
type Sealed = Pick<StoredCsiVolume, "encrypted" | "mountOptions">;

function contextOf({ namespace, id }: Pick<CSIVolume, "namespace" | "id">): string {
  return `csi volume ${id}@${namespace}`;
}

/** Keeps the secrets and mount flags of volumes encrypted, so that neither the log nor a snapshot reveals them. */
export class VolumeSecrets implements KeyUser {
  readonly #ports: CsiPorts;

  constructor(ports: CsiPorts) {
    this.#ports = ports;
  }

  async seal(volume: CSIVolume): Promise<Result<Sealed>> {
    const { secrets, mountOptions } = volume;
    if (Object.keys(secrets ?? {}).length === 0 && !mountOptions?.mountFlags?.length)
      return ok({ encrypted: null, mountOptions });
    const encrypted = await this.#ports.cipher.encrypt(
      Buffer.from(JSON.stringify({ secrets, mountOptions })),
      contextOf(volume),
    );
    if (!encrypted.ok) return encrypted;
    const shown = mountOptions && { ...mountOptions, mountFlags: mountOptions.mountFlags?.map(() => REDACTED) ?? null };
    return ok({ encrypted: encrypted.value, mountOptions: shown });
  }

  /** Returns a volume with its secrets and mount flags. */
  async open(stored: StoredCsiVolume): Promise<Result<CSIVolume>> {
    const { encrypted, growsOnNodes: _, ...volume } = stored;
    if (!encrypted) return ok(empty(CSIVolume, volume));
    const clear = await this.#ports.cipher.decrypt(encrypted, contextOf(volume));
    if (clear.ok) return ok(empty(CSIVolume, { ...volume, ...(JSON.parse(utf8Decode(clear.value)) as Hidden) }));
    return err("corrupt", `the secrets of volume ${volume.id} cannot be decrypted: ${clear.failure.message}`, {
      hint: "deregister the volume, and register it again with its secrets",
    });
  }

  usesKey(keyId: string): boolean {
    return this.#ports.store().csi.byKey.has(keyId);
  }

  async reencrypt(keyId: string): Promise<Result<void>> {
    const { store, propose } = this.#ports;
    for (const stored of Array.from(store().csi.byKey.of(keyId))) {
      const opened = await this.open(stored);
      const sealed = opened.ok ? await this.seal(opened.value) : opened;
      if (!sealed.ok) return sealed;
      const written = await propose({
        name: "csiVolumePut",
        payload: { volume: { ...stored, ...sealed.value }, evaluations: null },
      });
      if (!written.ok) return written;
    }
    return ok(undefined);
  }
}
