import type { Clock, Logger, Result } from "#core/base";
import { type Command, PlanResult } from "#core/fsm";
import { CLOCK_TOLERANCE_MS } from "#core/membership";
import { hasEnded, isSilent, type Node } from "#core/model";
import { empty } from "#core/schema";
import { absenceEndMs, absenceRules, isExclusive, type Store } from "#core/store";
import { ClockJumps } from "./clock-jumps.ts";
import type { SilenceWitness } from "./silence-witness.ts";

interface AbsenceDatesPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<unknown>>;
  readonly witness: SilenceWitness;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The reasons to begin a wait again. Only the waits of `stop_on_client_after` need a witness. */
const CAUSES = {
  jump: "the clock has jumped or differs from that of the previous leader",
  unwitnessed: "this server cannot confirm how much time has passed",
} as const;
type Cause = keyof typeof CAUSES;

/**
 * Begins the waiting times of `disconnect` blocks again when the wall clock jumps. The state records when they began,
 * so a jump forward would replace tasks that still run, and a jump back would delay their replacement by its length.
 * A change of leader can have the same effects, because the clocks of the servers may differ.
 */
export class AbsenceDates {
  readonly #ports: AbsenceDatesPorts;
  readonly #jumps: ClockJumps;
  /** The silent nodes whose recorded times cannot be trusted, by id. */
  #misdated: Map<string, Cause>;
  #isWriting = false;

  constructor(ports: AbsenceDatesPorts, previousClockOriginMs: number | undefined) {
    const { clock } = ports;
    this.#ports = ports;
    this.#jumps = new ClockJumps(clock, previousClockOriginMs);
    this.#misdated = this.#awaitedNodes(({ id, statusUpdatedAt }, slots) => {
      if (statusUpdatedAt * 1000 > clock.nowMs() + CLOCK_TOLERANCE_MS) return "jump";
      return slots.some((slot) => this.#mayEndEarly(id, slot)) ? "unwitnessed" : undefined;
    });
  }

  /** Looks at the clock, and returns whether the recorded times can be trusted. Until then, no wait may be ended. */
  areValid(): boolean {
    if (this.#jumps.takeMs() !== 0) this.#misdated = this.#awaitedNodes(() => "jump");
    return this.#misdated.size === 0;
  }

  /** Writes the new times. Call it regularly, because it also repeats the writes that have failed. */
  async correct(): Promise<void> {
    if (this.#isWriting || this.areValid()) return;
    this.#isWriting = true;
    // Another jump during the writes replaces the map, so that all nodes are corrected once more.
    const misdated = this.#misdated;
    await Promise.all(
      Array.from(misdated, async ([id, cause]) => (await this.#beginAgain(id, cause)) && misdated.delete(id)),
    );
    this.#isWriting = false;
  }

  #awaitedNodes(causeOf: (node: Node, slots: readonly number[]) => Cause | undefined): Map<string, Cause> {
    const store = this.#ports.store();
    const causes = new Map<string, Cause>();
    for (const node of store.nodes.values()) {
      const slots = isSilent(node.status) ? waitingOn(store, node.id) : [];
      const cause = slots.length > 0 ? causeOf(node, slots) : undefined;
      if (cause) causes.set(node.id, cause);
    }
    return causes;
  }

  /** Whether the wall clock would end the wait for an exclusive allocation before this server has witnessed all of it. */
  #mayEndEarly(nodeId: string, slot: number): boolean {
    const { clock, witness } = this.#ports;
    const [store, nowMs] = [this.#ports.store(), clock.nowMs()];
    if (!isExclusive(store, slot)) return false;
    const limitMs = absenceRules(store.allocations.versionAt(slot).group)?.limitMs ?? 0;
    const leftMs = Math.max(0, (absenceEndMs(store, slot, nowMs) ?? 0) - nowMs);
    return witness.witnessedMs(nodeId) + leftMs + CLOCK_TOLERANCE_MS < limitMs;
  }

  /** Repeats the entries that began the waits for a node. Returns false if they could not be written. */
  async #beginAgain(nodeId: string, cause: Cause): Promise<boolean> {
    const { propose, logger } = this.#ports;
    const store = this.#ports.store();
    const node = store.nodes.get(nodeId);
    if (!node || !isSilent(node.status)) return true;
    const unknown = waitingOn(store, nodeId).filter(
      (slot) => cause === "jump" && store.allocations.clientAt(slot) === "unknown" && !isExclusive(store, slot),
    );
    const payload = { nodeId, status: node.status, event: null, evaluations: [], evaluatedIndex: 0 };
    const written = await Promise.all([
      propose({ name: "planResult", payload: empty(PlanResult, { absent: store.allocations.ids.bytesOf(unknown) }) }),
      propose({ name: "nodeStatusUpdate", payload }),
    ]);
    if (!written.every(({ ok }) => ok)) return false;
    logger.log("warn", `${CAUSES[cause]}, so the wait for a silent node begins again`, { nodeId });
    return true;
  }
}

/** Returns the allocations that wait for a node because of their `disconnect` block. */
function waitingOn(store: Store, nodeId: string): number[] {
  const { allocations, nodes } = store;
  return allocations
    .ofNode(nodes.slotOf(nodeId))
    .filter((slot) => !hasEnded(allocations.clientAt(slot)) && absenceRules(allocations.versionAt(slot).group));
}
