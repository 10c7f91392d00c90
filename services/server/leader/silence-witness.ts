import type { Clock } from "#core/base";
import { isSilent, type Node } from "#core/model";
import type { ChangeSet, Store } from "#core/store";

type Marking = Pick<Node, "lastMissedHeartbeatIndex" | "statusUpdatedAt">;

/**
 * Measures how long this server has known that a node is silent. Every server does this, because a new leader cannot
 * tell from the recorded times whether its wall clock is ahead.
 */
export class SilenceWitness {
  readonly #clock: Clock;
  readonly #silences = new Map<string, Marking & { readonly seenMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The node has been silent for at least this long since it was last marked as down or disconnected. */
  witnessedMs(nodeId: string): number {
    const silence = this.#silences.get(nodeId);
    return silence ? this.#clock.monotonicMs() - silence.seenMs : 0;
  }

  loaded(store: Store): void {
    for (const id of this.#silences.keys()) this.#note(store, id);
    for (const { id } of store.nodes.values()) this.#note(store, id);
  }

  changed(store: Store, { rows }: ChangeSet): void {
    for (const { table, id } of rows) if (table === "nodes") this.#note(store, id);
  }

  #note(store: Store, nodeId: string): void {
    const node = store.nodes.get(nodeId);
    if (!node || !isSilent(node.status)) return void this.#silences.delete(nodeId);
    const { lastMissedHeartbeatIndex, statusUpdatedAt } = node;
    const known = this.#silences.get(nodeId);
    if (known?.lastMissedHeartbeatIndex === lastMissedHeartbeatIndex && known.statusUpdatedAt === statusUpdatedAt)
      return;
    this.#silences.set(nodeId, { lastMissedHeartbeatIndex, statusUpdatedAt, seenMs: this.#clock.monotonicMs() });
  }
}
