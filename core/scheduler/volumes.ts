import { ownMember } from "#core/base";
import {
  type HostVolume,
  type HostVolumeClaim,
  isSystemJob,
  type Job,
  type Node,
  type TaskGroup,
  type VolumeRequest,
  volumeUse,
} from "#core/model";
import type { Store } from "#core/store";
import { type CsiFault, csiFaultOn, csiFaultText } from "./csi.ts";

const MISSING_VOLUMES = "missing compatible host volumes";

/** The reason why a node cannot give an allocation the volume with this name. */
export type VolumeFault = { readonly name: string } & (
  | { readonly reason: "missing" | "read-only" }
  | { readonly reason: "state" | "mode"; readonly volume: HostVolume }
  | { readonly reason: "claimed-elsewhere" | "claimed-by-sibling"; readonly claim: HostVolumeClaim }
  | { readonly reason: "csi"; readonly fault: CsiFault }
);

/** Whether a fault comes from the state of a volume or a plugin, and so may pass without a change of the job. */
function mayPass(fault: VolumeFault): boolean {
  return fault.reason === "csi" ? ["unhealthy", "no-plugin"].includes(fault.fault.kind) : fault.reason === "state";
}

/**
 * Decides whether nodes have the volumes that one instance of a group asks for. It does not check whether another
 * writer occupies a volume; `UsageChanges` does that, as it does for other resources.
 */
export class VolumeNeeds {
  readonly #store: Store;
  readonly #job: Job;
  readonly #group: TaskGroup;
  readonly #nameIndex: number | undefined;
  readonly #requests: readonly VolumeRequest[];

  /** Without `nameIndex`, only the needs that all instances share are checked. */
  constructor(store: Store, job: Job, group: TaskGroup, nameIndex?: number) {
    this.#store = store;
    this.#job = job;
    this.#group = group;
    this.#nameIndex = nameIndex;
    this.#requests = Object.values(group.volumes ?? {}).filter(({ perAlloc }) => !perAlloc || nameIndex !== undefined);
  }

  get isEmpty(): boolean {
    return this.#requests.length === 0;
  }

  /** The id of the node to which a claim ties the instance, if any. */
  get claimedNodeId(): string | undefined {
    return this.#requests.map((request) => this.#claimFor(request)).find((claim) => claim !== undefined)?.nodeId;
  }

  /** Whether every volume that the node cannot give is only unavailable for now, and is already used by `running`. */
  mayRecoverOn(node: Node, running: TaskGroup): boolean {
    return this.#requests.every((request) => {
      const fault = this.#faultOf(node, request);
      const isSame = ({ type, source }: VolumeRequest): boolean => type === request.type && source === request.source;
      return !fault || (mayPass(fault) && Object.values(running.volumes ?? {}).some(isSame));
    });
  }

  faultOn(node: Node): VolumeFault | undefined {
    for (const request of this.#requests) {
      const fault = this.#faultOf(node, request);
      if (fault) return fault;
    }
    return undefined;
  }

  /** Describes the fault of a node for the metrics of a placement. */
  refuse(node: Node): string | undefined {
    const found = this.faultOn(node);
    return found?.reason === "csi" ? csiFaultText(found.name, found.fault) : found && MISSING_VOLUMES;
  }

  #faultOf(node: Node, request: VolumeRequest): VolumeFault | undefined {
    if (request.type === "csi") return this.#csiFault(node, request);
    return this.#claimFault(node, request) ?? this.#offerFault(node, request);
  }

  #csiFault(node: Node, request: VolumeRequest): VolumeFault | undefined {
    const { name } = volumeUse(request, this.#nameIndex ?? 0);
    const fault = csiFaultOn(node, this.#store.csi.get(this.#job.namespace, name), request);
    return fault && { name, reason: "csi", fault };
  }

  #offerFault(node: Node, request: VolumeRequest): VolumeFault | undefined {
    const { name } = volumeUse(request, this.#nameIndex ?? 0);
    const offered = ownMember(node.hostVolumes ?? {}, name);
    if (offered?.id === "") return offered.readOnly && !request.readOnly ? { name, reason: "read-only" } : undefined;
    const volume = this.#store.volumes.named(node.id, name);
    if (volume?.namespace !== this.#job.namespace) return { name, reason: "missing" };
    if (volume.state !== "ready") return { name, reason: "state", volume };
    return allowsAccess(volume, request) ? undefined : { name, reason: "mode", volume };
  }

  #claimFault(node: Node, request: VolumeRequest): VolumeFault | undefined {
    if (!request.sticky || this.#nameIndex === undefined || isSystemJob(this.#job)) return undefined;
    const { name, access } = volumeUse(request, this.#nameIndex);
    const own = this.#claimFor(request);
    if (own) return own.nodeId === node.id ? undefined : { name, reason: "claimed-elsewhere", claim: own };
    if (access !== "exclusive") return undefined;
    // Keep off a volume that another instance of the group has claimed, because that instance can run nowhere else.
    const claim = this.#store.volumes.claimsOn(node.id, name).find((each) => this.#isOfGroup(each));
    return claim && { name, reason: "claimed-by-sibling", claim };
  }

  #isOfGroup({ namespace, jobId, taskGroupName }: HostVolumeClaim): boolean {
    return namespace === this.#job.namespace && jobId === this.#job.id && taskGroupName === this.#group.name;
  }

  #claimFor({ sticky, source: volumeName }: VolumeRequest): HostVolumeClaim | undefined {
    const [{ namespace, id: jobId }, nameIndex] = [this.#job, this.#nameIndex];
    if (!sticky || nameIndex === undefined) return undefined;
    return this.#store.volumes.claimOf({ namespace, jobId, taskGroupName: this.#group.name, volumeName, nameIndex });
  }
}

/**
 * Whether a volume supports the requested access mode. A job that names no mode may read any volume, and write to those
 * that allow several writers.
 */
export function allowsAccess({ requestedCapabilities }: HostVolume, { accessMode, readOnly }: VolumeRequest): boolean {
  const modes = (requestedCapabilities ?? [])
    .filter(({ attachmentMode }) => attachmentMode === "file-system")
    .map((each) => each.accessMode);
  if (accessMode !== "") return modes.includes(accessMode);
  return modes.some((mode) => readOnly || mode === "single-node-writer" || mode === "single-node-multi-writer");
}
