import type { Logger, Timers } from "#core/base";
import type { WantedCheck } from "#client/alloc";
import type { AllocationBatch, NodeCredentials, ServerLink } from "#client/link";
import { sleep } from "#client/waiting";
import type { Presence } from "./presence.ts";

/** The longest time for which a node that was away delays the start of tasks to ask whether they are still wanted. */
const CATCH_UP_MAX_MS = 15_000;
const STEP_MS = 20;

export interface AllocationWatchOptions {
  readonly link: Pick<ServerLink, "watchAllocations">;
  readonly credentials: NodeCredentials;
  readonly presence: Pick<Presence, "leaseEpoch" | "hasLease" | "renew">;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly apply: (batch: AllocationBatch) => Promise<void>;
}

/**
 * Receives the allocations of this node, and knows whether they may be out of date. While a node has no lease, the
 * servers may move its work elsewhere. Afterwards it first reads old messages, so only a new complete list settles that.
 * The list is requested only when a task is due to start, so that late heartbeats add no load to busy servers.
 */
export class AllocationWatch implements WantedCheck {
  readonly #options: AllocationWatchOptions;
  #watch: Disposable | undefined;
  #requestedEpoch: number | undefined;
  #checkedEpoch: number | undefined;
  #checking: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: AllocationWatchOptions) {
    this.#options = options;
  }

  get isDue(): boolean {
    return !this.#isClosed && this.#checkedEpoch !== this.#options.presence.leaseEpoch;
  }

  start(): void {
    if (!this.#watch && !this.#isClosed) this.#requestList();
  }

  run(): Promise<void> {
    this.#checking ??= this.#catchUp().finally(() => (this.#checking = undefined));
    return this.#checking;
  }

  close(): void {
    this.#isClosed = true;
    this.#watch?.[Symbol.dispose]();
    this.#watch = undefined;
  }

  /** Counts steps instead of reading a clock, so that another pause of the agent does not use up the wait. */
  async #catchUp(): Promise<void> {
    const { presence, timers, logger } = this.#options;
    presence.renew();
    for (let waitedMs = 0; waitedMs < CATCH_UP_MAX_MS && this.isDue; waitedMs += STEP_MS) {
      if (presence.hasLease && this.#requestedEpoch !== presence.leaseEpoch) this.#requestList();
      await sleep(timers, STEP_MS);
    }
    if (!this.isDue) return;
    this.#checkedEpoch = presence.leaseEpoch;
    logger.log("warn", "tasks start although no server has confirmed that their allocations are still wanted", {
      hint: "check that this node can reach the RPC port of the servers",
    });
  }

  #requestList(): void {
    const { link, credentials, presence } = this.#options;
    const { leaseEpoch } = presence;
    this.#requestedEpoch = leaseEpoch;
    this.#watch?.[Symbol.dispose]();
    this.#watch = link.watchAllocations(credentials, (batch) => void this.#receive(batch, leaseEpoch));
  }

  async #receive(batch: AllocationBatch, requestedEpoch: number): Promise<void> {
    await this.#options.apply(batch);
    if (batch.isFull && requestedEpoch === this.#options.presence.leaseEpoch) this.#checkedEpoch = requestedEpoch;
  }
}
