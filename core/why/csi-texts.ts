import { shortId } from "#core/base";
import type { Job, NodeObstacle, VolumeUse } from "#core/model";
import { type CsiFault, csiFaultText, csiHolder } from "#core/scheduler";
import { clipped, jobCommand, type Place } from "./situation.ts";

type Description = Omit<NodeObstacle, "kind">;

export function describeCsiFault(job: Job, id: string, fault: CsiFault): Description {
  return { message: clipped(csiFaultText(id, fault)), remedy: clipped(remedyOf(job, id, fault)) };
}

function remedyOf(job: Job, id: string, fault: CsiFault): string {
  const status = jobCommand("volume status", { ...job, id: `'${id}'` });
  switch (fault.kind) {
    case "missing":
      return `add it to namespace ${job.namespace} with \`drover volume create\` or \`drover volume register\``;
    case "mode":
      return `change the job's \`volume\` block, or add a \`capability\` to the volume; ${status} lists them`;
    case "topology":
      return `add a node in one of the topologies that ${status} lists`;
    case "no-plugin":
      return `run a job with a \`csi_plugin\` block for ${fault.volume.pluginId} on the node`;
    case "unfinished":
    case "unhealthy":
      return `see \`drover plugin status ${fault.volume.pluginId}\``;
  }
}

export function describeCsiClaim({ store, job }: Place, use: VolumeUse): Description {
  const claim = csiHolder(store, use);
  const title = `CSI volume ${clipped(JSON.stringify(use.name))}`;
  const share = "give each instance a volume with `per_alloc`, or use an access mode that allows several allocations";
  if (!claim) return { message: `${title} is reserved for another allocation`, remedy: share };
  const { jobId, allocId, nodeId, accessMode } = claim;
  return {
    message: `${title} is claimed as ${accessMode} by ${jobId}/${shortId(allocId)} on node ${shortId(nodeId)}`,
    remedy: jobId === job.id ? share : `${jobCommand("job stop", { ...job, id: jobId })} frees it`,
  };
}
