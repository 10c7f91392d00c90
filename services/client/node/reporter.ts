import { type Clock, type FailureCode, type Logger, retryClass, type TimerHandle, type Timers } from "#core/base";
import { AllocNetworkStatus, hasEnded } from "#core/model";
import { packReport, reportChecksum } from "#core/rpc";
import { empty } from "#core/schema";
import type { AllocReport } from "#client/alloc";
import type { AllocationUpdate, ServerLink } from "#client/link";

const BATCH_MS = 200;
const RETRY_MS = 1_000;
const BATCH_MAX = 1_000;

export interface ReporterOptions {
  readonly link: ServerLink;
  readonly nodeId: string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Makes the stored ends of these allocations and their tasks durable. It resolves in time even if the disk fails. */
  readonly syncEnds?: (allocIds: readonly string[]) => Promise<void>;
}

/**
 * Reports the states of allocations to the servers in batches. Only the newest state of each allocation is kept, so the
 * queue does not grow while no server answers.
 */
export class StatusReporter {
  readonly #options: ReporterOptions;
  readonly #waiting = new Map<string, AllocationUpdate>();
  readonly #told = new Map<string, string>();
  readonly #toldServices = new Map<string, string>();
  /** The allocations whose final status the servers have accepted, or have refused for good. */
  readonly #toldEnds = new Set<string>();
  #timer: TimerHandle | undefined;
  #sending: Promise<void> | undefined;
  #onConfirmed: (() => void) | undefined;
  #batchMax = BATCH_MAX;
  /** True if the last batch was refused and the log already says so. */
  #isFailing = false;

  constructor(options: ReporterOptions) {
    this.#options = options;
  }

  report(report: AllocReport): void {
    const { id } = report.allocation;
    const update = this.#updateOf(report);
    const digest = digestOf(update);
    if (this.#told.get(id) === digest) return;
    this.#told.set(id, digest);
    this.#waiting.set(id, { ...update, services: this.#newServices(report) });
    this.#wake(BATCH_MS);
  }

  /**
   * Returns the services of an allocation if the servers do not know them yet. Unchanged services are left out, so
   * that a mere task event does not bring back a registration that somebody has removed by hand.
   */
  #newServices({ allocation: { id }, services }: AllocReport): AllocationUpdate["services"] {
    const digest = JSON.stringify(services);
    if (this.#toldServices.get(id) === digest) return this.#waiting.get(id)?.services ?? null;
    this.#toldServices.set(id, digest);
    return services;
  }

  checksumOf(report: AllocReport): number {
    return reportChecksum(packReport(this.#updateOf(report)));
  }

  /** Whether the servers have accepted the final status of an allocation, or have refused it for good. */
  hasToldEnd(allocId: string): boolean {
    return this.#toldEnds.has(allocId);
  }

  forget(allocId: string): void {
    this.#toldEnds.delete(allocId);
    this.#told.delete(allocId);
    this.#toldServices.delete(allocId);
    this.#waiting.delete(allocId);
  }

  /**
   * Calls `done` as soon as the servers have accepted all reports. If there are none, an empty batch is sent, which
   * tells the servers that there is nothing to report. A later call replaces an earlier one.
   */
  confirm(done: () => void): void {
    this.#onConfirmed = done;
    this.#wake(0);
  }

  /** Sends the waiting reports at once. Used when the agent stops. */
  async flush(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    await this.#sending;
    if (this.#waiting.size > 0) await this.#send();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #updateOf({ allocation, status, taskStates, services, network }: AllocReport): AllocationUpdate {
    return {
      id: allocation.id,
      nodeId: this.#options.nodeId,
      jobId: allocation.jobId,
      namespace: allocation.namespace,
      clientStatus: status.status,
      clientDescription: status.description,
      taskStates,
      deploymentStatus: allocation.deploymentStatus,
      networkStatus: network ?? allocation.networkStatus ?? empty(AllocNetworkStatus),
      modifyTimeMs: this.#options.clock.nowMs(),
      services,
    };
  }

  #wake(delayMs: number): void {
    if (this.#sending || this.#options.signal.aborted) return;
    if (this.#timer && delayMs > 0) return;
    this.#timer?.cancel();
    this.#timer = this.#options.timers.after(delayMs, () => {
      this.#timer = undefined;
      void this.#send();
    });
  }

  #send(): Promise<void> {
    this.#sending ??= this.#sendBatch().then((wasTaken) => {
      this.#sending = undefined;
      if (this.#waiting.size > 0 || this.#onConfirmed) this.#wake(wasTaken ? 0 : RETRY_MS);
      return undefined;
    });
    return this.#sending;
  }

  /** Sends one batch. Returns false if it has to be sent again. */
  async #sendBatch(): Promise<boolean> {
    const onConfirmed = this.#onConfirmed;
    const batch = [...this.#waiting.values()].slice(0, this.#batchMax);
    for (const update of batch) this.#waiting.delete(update.id);
    const ends = batch.filter(({ clientStatus }) => hasEnded(clientStatus)).map(({ id }) => id);
    const due = batch.filter(reportsAnEnd).map(({ id }) => id);
    if (due.length > 0 && this.#options.syncEnds) await this.#options.syncEnds(due);
    const sent = await this.#options.link.updateAllocations(batch, this.#options.signal);
    if (!sent.ok && !this.#isFailing)
      this.#options.logger.log(
        "warn",
        `the servers did not accept a report about allocations: ${sent.failure.message}`,
      );
    this.#isFailing = !sent.ok;
    if (!sent.ok && mayBeTakenLater(sent.failure.code)) {
      this.#putBack(batch);
      return false;
    }
    // One refused report must not block the others, so the batch is split until that report is found.
    if (!sent.ok && batch.length > 1) {
      this.#putBack(batch);
      this.#batchMax = Math.ceil(batch.length / 2);
      return true;
    }
    this.#batchMax = BATCH_MAX;
    for (const id of ends) if (this.#told.has(id)) this.#toldEnds.add(id);
    if (onConfirmed && onConfirmed === this.#onConfirmed && this.#waiting.size === 0) {
      this.#onConfirmed = undefined;
      onConfirmed();
    }
    return true;
  }

  /** Puts the reports that could not be sent back into the queue, unless there is a newer one for the same allocation. */
  #putBack(batch: readonly AllocationUpdate[]): void {
    for (const update of batch) {
      const newer = this.#waiting.get(update.id);
      this.#waiting.set(update.id, newer ? { ...newer, services: newer.services ?? update.services } : update);
    }
  }
}

/**
 * Whether a report that failed with this code is worth sending again. Servers that do not know the node will accept it
 * after the next registration.
 */
function mayBeTakenLater(code: FailureCode): boolean {
  return retryClass(code) !== "never" || code === "not_found";
}

/** Whether the allocation or one of its tasks has ended. Neither may run again once the servers know that. */
function reportsAnEnd({ clientStatus, taskStates }: AllocationUpdate): boolean {
  return hasEnded(clientStatus) || Object.values(taskStates).some(({ state }) => state === "dead");
}

/** Returns a string that changes whenever the servers would store something different. */
function digestOf(update: AllocationUpdate): string {
  return JSON.stringify({ ...update, modifyTimeMs: 0 });
}
