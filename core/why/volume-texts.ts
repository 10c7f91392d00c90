import { shortId } from "#core/base";
import type { NodeObstacle, VolumeUse } from "#core/model";
import type { VolumeFault } from "#core/scheduler";
import { holderName, holderRemedy, volumeHolder } from "./holders.ts";
import { clipped, type Place } from "./situation.ts";
import { describeCsiClaim, describeCsiFault } from "./csi-texts.ts";

type Description = Omit<NodeObstacle, "kind">;

export function volumeTitle({ name, csi }: Pick<VolumeUse, "name" | "csi">): string {
  return `${csi ? "CSI" : "host"} volume ${clipped(JSON.stringify(name))}`;
}

export function describeVolumeFault({ job }: Pick<Place, "job">, fault: VolumeFault): Description {
  const title = volumeTitle(fault);
  switch (fault.reason) {
    case "missing":
      return {
        message: `${title} is missing`,
        remedy: `create it in namespace ${job.namespace} with \`drover volume create\`, or add a \`host_volume\` block to the node's configuration; it does not get the data of a volume on another node`,
      };
    case "csi":
      return describeCsiFault(job, fault.name, fault.fault);
    case "read-only":
      return { message: `${title} is read-only`, remedy: "set `read_only = true` in the job's `volume` block" };
    case "state":
      return {
        message: `${title} is ${fault.volume.state}`,
        remedy: `see \`drover volume status ${shortId(fault.volume.id)}\` and the log of the node's agent`,
      };
    case "mode": {
      const modes = (fault.volume.requestedCapabilities ?? []).map(
        ({ accessMode, attachmentMode }) => `${accessMode} as ${attachmentMode}`,
      );
      return {
        message: `${title} allows only ${modes.join(", ")}`,
        remedy: "change `access_mode` in the job's `volume` block, or add a `capability` to the volume",
      };
    }
    case "claimed-by-sibling":
      return {
        message: `instance ${fault.claim.nameIndex} has claimed sticky ${title} on this node`,
        remedy: "each instance needs a volume of its own, so create the volume on another node too",
      };
    default: {
      const { id, nameIndex, nodeId } = fault.claim;
      return {
        message: `instance ${nameIndex} has claimed sticky ${title} on node ${shortId(nodeId)}`,
        remedy: `\`drover volume claim delete ${shortId(id)}\` lets that instance start elsewhere, without its data`,
      };
    }
  }
}

export function describeBusyVolume(place: Place, use: VolumeUse): Description {
  if (use.csi) return describeCsiClaim(place, use);
  const holder = volumeHolder(place, use);
  const writer = holder ? holderName(place, holder) : "another allocation of this job";
  const isOwn = !holder || (holder.job.id === place.job.id && holder.job.namespace === place.job.namespace);
  return {
    message: `${volumeTitle(use)} may have only one writer, and ${writer} writes to it`,
    remedy: isOwn ? "create the volume on another node too, or use `per_alloc`" : holderRemedy(place, holder),
  };
}
