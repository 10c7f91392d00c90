import { err, isUuid, messageWithHint, ok, ownMember, type Result, shortId } from "#core/base";
import { refuseRivalledClaim, unknownCsiVolume } from "#core/fsm";
import {
  CsiClaim,
  type CsiClaimRequest,
  CsiGrant,
  type CSIVolume,
  hasEnded,
  isShareable,
  isSilent,
  type VolumeRequest,
  volumeUse,
} from "#core/model";
import { CsiCall } from "#core/rpc";
import { empty } from "#core/schema";
import { csiClaimKey, csiPluginSummary, rowKey } from "#core/store";
import { callController, findController, healthyControllers } from "./controller.ts";
import type { Duties } from "./duties.ts";
import type { CsiPorts } from "./ports.ts";
import type { VolumeSecrets } from "./secrets.ts";

const PROBLEM_LENGTH_MAX = 1000;

/**
 * Grants and frees the claims on CSI volumes. The state machine refuses a claim while a rival one exists, and a claim
 * is removed only when its allocation can no longer write. Two nodes therefore never write to a single-writer volume.
 */
export class CsiClaims {
  readonly #ports: CsiPorts;
  readonly #secrets: VolumeSecrets;
  readonly #duties: Duties;

  constructor(ports: CsiPorts, secrets: VolumeSecrets, duties: Duties) {
    this.#ports = ports;
    this.#secrets = secrets;
    this.#duties = duties;
  }

  /** Claims a volume for an allocation of the node, and attaches it. The node asks again until it no longer has to wait. */
  async grant(nodeId: string, { allocId, name }: CsiClaimRequest): Promise<Result<CsiGrant>> {
    if (!isUuid(allocId)) return err("bad_request", "the request must name an allocation", { field: "AllocID" });
    const { allocations, nodes } = this.#ports.store();
    const slot = allocations.slotOf(allocId);
    if (slot === undefined || nodes.idAt(allocations.columns.node.get(slot)) !== nodeId || !allocations.isLiveAt(slot))
      return err("denied", "Permission denied", { hint: "the allocation is not supposed to run on this node" });
    const { job, group } = allocations.versionAt(slot);
    const request = ownMember(group.volumes ?? {}, name);
    if (request?.type !== "csi") return err("bad_request", `the allocation has no CSI volume ${JSON.stringify(name)}`);
    const { accessMode, attachmentMode, readOnly } = request;
    const volumeId = volumeUse(request, allocations.columns.nameIndex.get(slot)).name;
    const wanted = empty(CsiClaim, {
      namespace: job.namespace,
      jobId: job.id,
      allocId: allocations.idAt(slot),
      nodeId,
      volumeId,
      accessMode,
      attachmentMode,
      readOnly,
    });
    const granted = await this.#inTurn(wanted, () => this.#attach(wanted, request));
    return granted.ok ? granted : ok(empty(CsiGrant, { waitingFor: messageWithHint(granted.failure) }));
  }

  /** Frees a node's claims on a volume at an operator's request, even if the node cannot confirm that it has unmounted it. */
  async detach(namespace: string, volumeId: string, nodeId: string): Promise<Result<void>> {
    const { csi } = this.#ports.store();
    if (!csi.get(namespace, volumeId)) return unknownCsiVolume(volumeId, "no such volume");
    const claims = csi.claimsOn(namespace, volumeId).filter((claim) => claim.nodeId === nodeId);
    const live = claims.find((claim) => this.#isLive(claim));
    if (live)
      return err("invalid", `allocation ${shortId(live.allocId)} of job ${live.jobId} still uses volume ${volumeId}`, {
        hint: "stop the job or the allocation first",
      });
    for (const claim of claims) {
      const freed = await this.#withClaim(claim, (current, volume) => this.#free(current, volume, true));
      if (!freed.ok) return freed;
    }
    return ok(undefined);
  }

  /** Makes sure that a claim is freed if its allocation has ended, and that its node grows an expanded volume. */
  review(claim: CsiClaim): void {
    if (this.#isLive(claim) && !this.#mustGrow(claim)) return;
    this.#duties.add(csiClaimKey(claim), async () => {
      const done = await this.#withClaim(claim, async (current, volume) => {
        const result = await (this.#isLive(current) ? this.#grow(current, volume) : this.#free(current, volume, false));
        // An overdue drain stops the plugin if a claim has a problem, so mere waiting must not leave one behind.
        if (!result.ok && !this.#awaitsConnection(current, volume))
          await this.#noteProblem(current, result.failure.code === "conflict" ? "" : messageWithHint(result.failure));
        return result;
      });
      return done.ok;
    });
  }

  /**
   * Whether the node of a claim or all healthy controllers have yet to connect, as they do after a change of leader. The
   * wait is limited, because a node that stays away misses its heartbeats.
   */
  #awaitsConnection({ nodeId, needsDetach }: CsiClaim, { pluginId }: CSIVolume): boolean {
    const { store, isConnected } = this.#ports;
    if (!isSilent(store().nodes.get(nodeId)?.status ?? "down") && !isConnected(nodeId)) return true;
    const controllers = healthyControllers(store(), pluginId);
    return needsDetach && controllers.length > 0 && !controllers.some((each) => isConnected(each.nodeId));
  }

  /** The claims of one node on a volume share an attachment, so they are handled one at a time. */
  #inTurn<T>({ namespace, volumeId, nodeId }: CsiClaim, work: () => Promise<T>): Promise<T> {
    return this.#duties.inTurn(rowKey(namespace, volumeId, nodeId), work);
  }

  /** Runs `work` with the current state of a claim and with its volume, unless the claim has been freed meanwhile. */
  #withClaim(
    claim: CsiClaim,
    work: (claim: CsiClaim, volume: CSIVolume) => Promise<Result<unknown>>,
  ): Promise<Result<unknown>> {
    return this.#inTurn(claim, async () => {
      const { csi } = this.#ports.store();
      const [current, stored] = [csi.claims.get(csiClaimKey(claim)), csi.get(claim.namespace, claim.volumeId)];
      if (!current || !stored) return ok(undefined);
      const volume = await this.#secrets.open(stored);
      return volume.ok ? work(current, volume.value) : volume;
    });
  }

  async #attach(wanted: CsiClaim, { mountOptions }: VolumeRequest): Promise<Result<CsiGrant>> {
    const stored = this.#ports.store().csi.get(wanted.namespace, wanted.volumeId);
    if (!stored) return unknownCsiVolume(wanted.volumeId);
    const opened = await this.#secrets.open(stored);
    if (!opened.ok) return opened;
    const own = opened.value.mountOptions;
    const volume = {
      ...opened.value,
      mountOptions: {
        fsType: mountOptions?.fsType || (own?.fsType ?? ""),
        mountFlags: mountOptions?.mountFlags ?? own?.mountFlags ?? null,
      },
    };
    const claimed = await this.#claim(wanted, volume);
    if (!claimed.ok) return claimed;
    const claim = claimed.value;
    const attached = claim.needsDetach
      ? await callController(this.#ports, { operation: "attach", volume, claim })
      : undefined;
    if (attached?.ok === false) return attached;
    return ok({
      waitingFor: "",
      volume,
      claim,
      publishContext: attached?.value.publishContext ?? null,
      growsOnNodes: stored.growsOnNodes,
    });
  }

  async #claim(wanted: CsiClaim, { pluginId, capacity }: CSIVolume): Promise<Result<CsiClaim>> {
    const store = this.#ports.store();
    const known = store.csi.claims.get(csiClaimKey(wanted));
    // A restore can bring back a claim whose volume has gone to another allocation since.
    if (known && this.#isLive(known)) return refuseRivalledClaim(store, known) ?? ok(known);
    if (!this.#isLive(wanted)) return err("invalid", "the allocation is no longer supposed to run");
    const info = ownMember(store.nodes.get(wanted.nodeId)?.csiNodePlugins ?? {}, pluginId);
    if (!info?.healthy || !info.nodeInfo)
      return err("unavailable", `plugin ${pluginId} is not healthy on this node`, {
        hint: `see \`drover plugin status ${pluginId}\``,
      });
    const controller = csiPluginSummary(store, pluginId)?.controllerRequired
      ? findController(this.#ports, pluginId, "attach")
      : undefined;
    if (controller?.ok === false) return controller;
    const needsDetach = controller?.value.info.supportsAttachDetach === true;
    const claim = { ...wanted, externalNodeId: info.nodeInfo.id, needsDetach, capacityBytes: capacity };
    const written = await this.#ports.propose({ name: "csiClaimPut", payload: claim });
    return written.ok ? ok(claim) : written;
  }

  async #free(claim: CsiClaim, volume: CSIVolume, isForced: boolean): Promise<Result<unknown>> {
    const unmounted = await this.#unmount(claim, volume);
    if (!unmounted.ok && (unmounted.failure.code === "conflict" || !isForced)) return unmounted;
    const isUnmounted = unmounted.ok && unmounted.value;
    const { csi, nodes } = this.#ports.store();
    const others = csi
      .claimsOn(claim.namespace, claim.volumeId)
      .filter(({ nodeId, allocId }) => nodeId === claim.nodeId && allocId !== claim.allocId);
    const detaches = claim.needsDetach && !others.some((other) => isUnmounted || this.#isLive(other));
    // A node that is down may still be running its tasks. Only the controller can take the volume away from them.
    if (!isUnmounted && !detaches && !isForced && !isShareable(claim) && nodes.get(claim.nodeId))
      return err("unavailable", "its node is down, but may still use it", {
        hint: `start its agent, or switch it off and run ${detachCommand(claim)}`,
      });
    const detached = detaches
      ? await callController(this.#ports, { operation: "detach", volume, claim })
      : ok(undefined);
    return detached.ok ? this.#ports.propose({ name: "csiClaimRemove", payload: claim }) : detached;
  }

  /** Lets the node unmount the volume. Returns false if the node is lost and cannot be asked. */
  async #unmount(claim: CsiClaim, volume: CSIVolume): Promise<Result<boolean>> {
    const { store, isConnected, askNode } = this.#ports;
    const { nodes, allocations } = store();
    // A node stays disconnected while any job waits for it, which says nothing about the allocation of this claim.
    const isLost = isSilent(nodes.get(claim.nodeId)?.status ?? "down");
    const hint = `${detachCommand(claim)} frees the claim without the node`;
    if (isLost) return ok(false);
    if (!isConnected(claim.nodeId)) return err("no_path", "its node is not connected", { hint });
    const slot = allocations.slotOf(claim.allocId);
    if (slot !== undefined && !hasEnded(allocations.clientAt(slot)))
      return err("conflict", `the tasks of allocation ${shortId(claim.allocId)} are still stopping`, {
        hint: "try again when they have ended",
      });
    const answer = await askNode(
      claim.nodeId,
      empty(CsiCall, { operation: "unmount", volume: { ...volume, secrets: null }, claim }),
    );
    if (answer.ok) return ok(true);
    return answer.failure.code === "conflict" ? answer : err("unavailable", answer.failure.message, { hint });
  }

  #mustGrow({ namespace, volumeId, readOnly, capacityBytes }: CsiClaim): boolean {
    const volume = this.#ports.store().csi.get(namespace, volumeId);
    return volume?.growsOnNodes === true && !readOnly && capacityBytes < volume.capacity;
  }

  async #grow(claim: CsiClaim, volume: CSIVolume): Promise<Result<unknown>> {
    if (!this.#mustGrow(claim)) return ok(undefined);
    const grown = await this.#ports.askNode(claim.nodeId, empty(CsiCall, { operation: "grow", volume, claim }));
    return grown.ok
      ? this.#ports.propose({ name: "csiClaimPut", payload: { ...claim, capacityBytes: volume.capacity, problem: "" } })
      : grown;
  }

  /**
   * Stores or clears the problem of a claim. The comparison ignores digits and the letters a to f, so that a changing request id,
   * which is often hexadecimal, does not fill the log.
   */
  async #noteProblem(claim: CsiClaim, text: string): Promise<void> {
    const problem = text.slice(0, PROBLEM_LENGTH_MAX);
    if (problem.replace(/[\da-f]/g, "") === claim.problem.replace(/[\da-f]/g, "")) return;
    if (problem !== "")
      this.#ports.logger.log("warn", `the claim on volume ${claim.volumeId} has a problem: ${problem}`, {
        alloc: claim.allocId,
      });
    await this.#ports.propose({ name: "csiClaimPut", payload: { ...claim, problem } });
  }

  #isLive({ allocId }: CsiClaim): boolean {
    const { allocations } = this.#ports.store();
    const slot = allocations.slotOf(allocId);
    return slot !== undefined && allocations.isLiveAt(slot);
  }
}

function detachCommand({ namespace, volumeId, nodeId }: CsiClaim): string {
  return `\`drover volume detach${namespace === "default" ? "" : ` -namespace ${namespace}`} '${volumeId}' ${shortId(nodeId)}\``;
}
