import type { Clock, Logger, Result } from "#core/base";
import { type Command, PlanResult } from "#core/fsm";
import { hasEnded, type Node } from "#core/model";
import { empty } from "#core/schema";
import { absenceRules, isExclusive, type Store } from "#core/store";

/** A larger step of the wall clock counts as a jump. A node is silent for longer before its waiting time begins. */
export const STEP_MAX_MS = 5000;

interface AbsenceDatesPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<unknown>>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Begins the waiting times of `disconnect` blocks again when the wall clock jumps. The state records when they began,
 * so a jump forward would replace tasks that still run, and a jump back would delay their replacement by its length.
 */
export class AbsenceDates {
  readonly #ports: AbsenceDatesPorts;
  /** The ids of the silent nodes whose waiting times began before the jump. */
  #misdated: Set<string>;
  #clockAheadMs: number;
  #isWriting = false;

  constructor(ports: AbsenceDatesPorts) {
    const { clock } = ports;
    this.#ports = ports;
    this.#clockAheadMs = clock.nowMs() - clock.monotonicMs();
    this.#misdated = this.#awaitedNodes((node) => node.statusUpdatedAt * 1000 > clock.nowMs() + STEP_MAX_MS);
  }

  /** Looks at the clock, and returns whether the recorded times can be trusted. Until then, no wait may be ended. */
  areValid(): boolean {
    const { clock } = this.#ports;
    const clockAheadMs = clock.nowMs() - clock.monotonicMs();
    if (Math.abs(clockAheadMs - this.#clockAheadMs) > STEP_MAX_MS) this.#misdated = this.#awaitedNodes(() => true);
    this.#clockAheadMs = clockAheadMs;
    return this.#misdated.size === 0;
  }

  /** Writes the new times. Call it regularly, because it also repeats the writes that have failed. */
  async correct(): Promise<void> {
    if (this.#isWriting || this.areValid()) return;
    this.#isWriting = true;
    // Another jump during the writes replaces the set, so that all nodes are corrected once more.
    const misdated = this.#misdated;
    await Promise.all(Array.from(misdated, async (id) => (await this.#beginAgain(id)) && misdated.delete(id)));
    this.#isWriting = false;
  }

  #awaitedNodes(isMeant: (node: Node) => boolean): Set<string> {
    const store = this.#ports.store();
    const nodes = [...store.nodes.values()].filter((node) => isSilent(node) && isMeant(node));
    return new Set(nodes.map(({ id }) => id).filter((id) => waitingOn(store, id).length > 0));
  }

  /** Repeats the entries that began the waits for a node. Returns false if they could not be written. */
  async #beginAgain(nodeId: string): Promise<boolean> {
    const { propose, logger } = this.#ports;
    const store = this.#ports.store();
    const node = store.nodes.get(nodeId);
    if (!node || !isSilent(node)) return true;
    const unknown = waitingOn(store, nodeId).filter(
      (slot) => store.allocations.clientAt(slot) === "unknown" && !isExclusive(store, slot),
    );
    const payload = { nodeId, status: node.status, event: null, evaluations: [], evaluatedIndex: 0 };
    const written = await Promise.all([
      propose({ name: "planResult", payload: empty(PlanResult, { absent: store.allocations.ids.bytesOf(unknown) }) }),
      propose({ name: "nodeStatusUpdate", payload }),
    ]);
    if (!written.every(({ ok }) => ok)) return false;
    logger.log("warn", "the clock has jumped, so the wait for a silent node begins again", { nodeId });
    return true;
  }
}

function isSilent({ status }: Node): boolean {
  return status === "down" || status === "disconnected";
}

/** Returns the allocations that wait for a node because of their `disconnect` block. */
function waitingOn(store: Store, nodeId: string): number[] {
  const { allocations, nodes } = store;
  return allocations
    .ofNode(nodes.slotOf(nodeId))
    .filter((slot) => !hasEnded(allocations.clientAt(slot)) && absenceRules(allocations.versionAt(slot).group));
}
