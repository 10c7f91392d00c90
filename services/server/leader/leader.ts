import type { Result } from "#core/base";
import type { Delivery } from "#core/pipeline";
import type { ChangeSet } from "#core/store";
import { collectGarbage, forcedGarbageRules } from "./collect-garbage.ts";
import { Duties, type LeaderOptions, type LeaderPorts } from "./duties.ts";

/** Runs the duties of the leader while this server leads, and does nothing otherwise. */
export class Leader {
  readonly #ports: LeaderPorts;
  readonly #options: LeaderOptions;
  #duties: Duties | undefined;

  constructor(ports: LeaderPorts, options: LeaderOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  get backlog(): number {
    return this.#duties?.broker.readyCount ?? 0;
  }

  get isLeading(): boolean {
    return this.#duties !== undefined;
  }

  /**
   * Starts or ends the leader's duties. Call it with true once the leadership is established. The previous leader has
   * recorded its deadlines by its own clock, so they are corrected if this server's clock differs.
   */
  lead(isLeading: boolean, previousClockOriginMs?: number): void {
    if (isLeading === this.isLeading) return;
    this.#duties?.stop();
    this.#duties = isLeading ? new Duties(this.#ports, this.#options, previousClockOriginMs) : undefined;
    this.#duties?.start();
  }

  changed(changes: ChangeSet): void {
    this.#duties?.changed(changes);
  }

  /** Hands out the next evaluation. They stay in the broker while they are paused, and after a jump of the clock. */
  dequeue(types: readonly string[]): Delivery | undefined {
    if (this.#ports.store().schedulerConfiguration?.pauseEvalBroker) return undefined;
    if (!this.#duties?.absenceDates.areValid()) return undefined;
    return this.#duties.broker.dequeue(types, this.#ports.clock.monotonicMs());
  }

  holds({ evaluation, token }: Delivery): boolean {
    return this.#duties?.broker.holds(evaluation.id, token) ?? false;
  }

  ack({ evaluation, token }: Delivery): void {
    this.#duties?.finish(evaluation.id, token);
  }

  nack({ evaluation, token }: Delivery): void {
    this.#duties?.broker.nack(evaluation.id, token, this.#ports.clock.monotonicMs());
  }

  /** Records a heartbeat from a node. Returns the time in milliseconds that it has until the next one. */
  heard(nodeId: string): number {
    return this.#duties?.heard(nodeId) ?? this.#options.heartbeatMinTtlMs;
  }

  async collectGarbage(): Promise<Result<unknown>> {
    return collectGarbage(this.#ports, forcedGarbageRules);
  }
}
