import { err, orThrow, type Result } from "#core/base";
import { hasEnded, isSilent, type Node } from "#core/model";
import { type AnswerFrame, type DiskRequest, HELD_DISKS_MAX, type NodeAnswer, type OpenRequest } from "#core/rpc";
import { diskSources, isDiskAwaited, type Store } from "#core/store";

interface DiskRelayPorts {
  readonly store: () => Store;
  readonly identify: (nodeId: string, secretId: string) => Promise<Result<Node>>;
  readonly ask: (nodeId: string, nodeRequest: Partial<OpenRequest>, signal: AbortSignal) => Promise<Result<NodeAnswer>>;
}

/**
 * Passes the data of an ended allocation to the node of its replacement. The data goes through a server, because nodes
 * may be unable to reach each other.
 */
export class DiskRelay {
  readonly #ports: DiskRelayPorts;

  constructor(ports: DiskRelayPorts) {
    this.#ports = ports;
  }

  /**
   * Streams the data. If the request names no replacement, the answer instead lists the allocations whose data the
   * caller may delete. Throws a `FailureError`: `not_found` if there is no data, and `conflict` if there is none yet.
   */
  async *answer(request: DiskRequest, signal: AbortSignal): AsyncGenerator<AnswerFrame> {
    orThrow(await this.#ports.identify(request.nodeId, request.secretId));
    if (request.replacementId === "") return yield* this.#released(request.heldIds ?? []);
    const opened = orThrow(await this.#open(request, signal));
    yield* opened.frames;
  }

  /** Names the allocations whose data the node may now delete, one in each frame. */
  #released(heldIds: readonly string[]): AnswerFrame[] {
    const store = this.#ports.store();
    return heldIds.slice(0, HELD_DISKS_MAX).flatMap((id) => {
      const slot = store.allocations.slotOf(id);
      const isNeeded =
        slot !== undefined && (!hasEnded(store.allocations.clientAt(slot)) || isDiskAwaited(store, slot));
      return isNeeded ? [] : { file: id, offset: 0 };
    });
  }

  async #open({ nodeId, replacementId }: DiskRequest, signal: AbortSignal): Promise<Result<NodeAnswer>> {
    const store = this.#ports.store();
    const { allocations } = store;
    const slot = allocations.slotOf(replacementId);
    // A lost replacement is about to be stopped, and an unknown one may return with the servers' data directory. A final
    // answer would make the node create empty folders, which would then take the place of the data.
    if (slot === undefined || allocations.clientAt(slot) === "lost")
      return err("conflict", "the servers have given up the allocation that waits for it");
    if (allocations.columns.node.get(slot) !== store.nodes.slotOf(nodeId))
      return err("denied", "only the node of the replacement may fetch it");
    const tasks = (allocations.versionAt(slot).group.tasks ?? []).map(({ name }) => name);
    let answer: Result<NodeAnswer> = err("not_found", "the servers no longer know that allocation");
    for (const { allocId, node, isOver } of diskSources(store, slot)) {
      if (node === undefined || isSilent(node.status))
        answer = err("not_found", `its node is ${node?.status ?? "gone"}`);
      else if (isOver) answer = await this.#ports.ask(node.id, { sendDisk: { allocId, tasks } }, signal);
      else answer = err("conflict", "its tasks have not ended yet");
      if (answer.ok || answer.failure.code !== "not_found") break;
    }
    return answer;
  }
}
