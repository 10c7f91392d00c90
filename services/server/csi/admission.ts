import { err, ok, pick, REDACTED, type Result, shortId } from "#core/base";
import { csiVolumeFaults } from "#core/jobspec";
import { CSIVolume } from "#core/model";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import { unknownPlugin } from "./controller.ts";

/** A created volume is made by its controller. A registered one already exists at the storage provider. */
export type CsiOrigin = "create" | "register";

/** Checks a submitted volume, and merges it with the stored one. Fields that only the servers set are dropped. */
export function admitCsiVolume(
  store: Store,
  sent: CSIVolume,
  known: CSIVolume | undefined,
  origin: CsiOrigin,
): Result<CSIVolume> {
  const faults = csiVolumeFaults(sent);
  if (faults.length > 0)
    return err("invalid", `validation: ${faults.join(", ")}`, {
      hint: "`drover volume init -type csi` writes an example",
    });
  if (!store.csi.plugins.rows.get(sent.pluginId))
    return unknownPlugin(`no CSI plugin named: ${sent.pluginId} could be found`);
  const fault = known ? changeFault(store, known, sent) : originFault(sent, origin);
  if (fault !== undefined) return err("invalid", `cannot ${known ? "update" : origin} volume ${sent.id}: ${fault}`);
  const before = known ?? firstVersion(sent, origin);
  return ok({
    ...before,
    ...pick(sent, "requestedCapabilities", "requestedCapacityMin", "requestedCapacityMax"),
    name: sent.name || before.name,
    secrets: sent.secrets ?? before.secrets,
    // A caller that has read the volume and sends it back does not know the real flags.
    mountOptions: sent.mountOptions?.mountFlags?.includes(REDACTED) ? before.mountOptions : sent.mountOptions,
    context: origin === "register" ? (sent.context ?? before.context) : before.context,
  });
}

function firstVersion(sent: CSIVolume, origin: CsiOrigin): CSIVolume {
  return empty(CSIVolume, {
    ...pick(
      sent,
      "namespace",
      "id",
      "pluginId",
      "externalId",
      "parameters",
      "requestedTopologies",
      "cloneId",
      "snapshotId",
    ),
    name: sent.id,
    ...(origin === "register" && {
      topologies: sent.requestedTopologies?.required ?? null,
      capacity: sent.requestedCapacityMin,
    }),
  });
}

function originFault({ externalId }: CSIVolume, origin: CsiOrigin): string | undefined {
  if (origin === "register")
    return externalId === "" ? "set external_id to the id that it has at the storage provider" : undefined;
  return externalId === "" ? undefined : "remove external_id, or use `volume register` for storage that already exists";
}

function changeFault(store: Store, known: CSIVolume, sent: CSIVolume): string | undefined {
  if (known.operation !== "")
    return `its controller still has to ${known.operation} it; try again later, or deregister it`;
  if (sent.pluginId !== known.pluginId) return "its plugin cannot change";
  if (!["", known.externalId].includes(sent.externalId)) return "its external id cannot change";
  if (sent.parameters && entriesOf(sent.parameters) !== entriesOf(known.parameters))
    return "its parameters cannot change";
  if (sent.requestedCapacityMax > 0 && sent.requestedCapacityMax < known.capacity)
    return `it has ${known.capacity} bytes and cannot shrink; raise capacity_max`;
  const affected = store.csi
    .claimsOn(known.namespace, known.id)
    .find(
      (claim) =>
        !sent.requestedCapabilities?.some(
          ({ accessMode, attachmentMode }) =>
            accessMode === claim.accessMode && attachmentMode === claim.attachmentMode,
        ),
    );
  return affected && `allocation ${shortId(affected.allocId)} needs a capability that would be removed`;
}

function entriesOf(parameters: CSIVolume["parameters"]): string {
  return JSON.stringify(Object.entries(parameters ?? {}).sort(([one], [other]) => (one < other ? -1 : 1)));
}
