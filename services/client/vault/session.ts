import { failureOf } from "#core/base";
import { leaseCountdown, outageVerdict, ReadBudget, type SecretRequest } from "#core/leases";
import { Alarm } from "./alarm.ts";
import type { VaultCluster } from "./cluster.ts";
import type { SecretObserver, SecretWatch, TaskSecrets, VaultTask } from "./contract.ts";
import { type FollowerParts, SecretFollower } from "./follower.ts";
import { LastAnswers } from "./last-answers.ts";
import type { SessionScope } from "./login.ts";
import type { SecretManager } from "./manager.ts";
import { SecretReader } from "./reader.ts";
import { TaskToken } from "./token.ts";

/**
 * The margin that is added to the wait for the end of a lease. If the timer fired slightly early by the wall clock, the
 * lease would still look valid, and the task would get a second event about the outage.
 */
const TIMER_MARGIN_MS = 10;

/** Connects one task with Vault, from its first start until it has ended for good. */
export class TaskSession implements TaskSecrets {
  readonly token: TaskToken;
  readonly #scope: SessionScope;
  readonly #parts: FollowerParts;
  readonly #followers = new Set<SecretFollower>();
  readonly #abort = new AbortController();
  readonly #alarm: Alarm;

  constructor(task: VaultTask, cluster: VaultCluster, manager: SecretManager) {
    const namespace = task.block.namespace || cluster.config.namespace;
    this.#scope = { task, cluster, manager, namespace, signal: this.#abort.signal };
    this.#alarm = new Alarm(cluster.ports.timers);
    this.token = new TaskToken(this.#scope);
    this.#parts = {
      task,
      cluster,
      reader: new SecretReader(this.#scope, this.token),
      answers: new LastAnswers(),
      refused: new Set(),
      budget: new ReadBudget(),
    };
    void this.#run(() => this.token.keepLoggedIn());
    void this.#run(() => this.#followOutages());
  }

  get address(): string {
    return this.#scope.cluster.config.address;
  }

  get namespace(): string {
    return this.#scope.namespace;
  }

  watch(request: SecretRequest, observer: SecretObserver): SecretWatch {
    const follower = new SecretFollower(this.#parts, request, observer);
    if (this.#abort.signal.aborted) follower.stop();
    this.#followers.add(follower);
    void this.#run(() => follower.follow()).then(() => this.#followers.delete(follower));
    return follower;
  }

  close(): void {
    this.#abort.abort();
    this.#alarm.stop();
    for (const follower of this.#followers) follower.stop();
  }

  /**
   * Runs background work. An exception stops only the task. The requests of a job can cause exceptions, and a job must
   * not be able to crash the agent.
   */
  #run(work: () => Promise<void>): Promise<void> {
    return this.#scope.manager.during(work).catch((error: unknown) => this.#scope.task.stop(failureOf(error).message));
  }

  async #followOutages(): Promise<void> {
    const { task, cluster } = this.#scope;
    await (task.knowsOfOutage() ? cluster.check() : Promise.resolve());
    while (!this.#alarm.isStopped()) {
      const { outage } = cluster;
      if (outage === undefined && task.knowsOfOutage()) task.tellOfRecovery();
      const delayMs = outage !== undefined && this.token.grant ? this.#applyPolicy(outage) : Infinity;
      await this.#alarm.sleep(delayMs, cluster.listeners);
    }
  }

  /** Acts on `on_outage`, and returns the time until the next decision. */
  #applyPolicy(outage: string): number {
    const { task, cluster, manager } = this.#scope;
    const [leaseEndMs, nowMs] = [manager.firstEndMs(task.name), cluster.ports.clock.nowMs()];
    const verdict = outageVerdict(task.block.onOutage, { leaseEndMs, nowMs });
    const countdown = leaseCountdown({ leaseEndMs, nowMs });
    if (verdict === "stop") task.stop(`${outage}. The task stops because on_outage is "stop" and ${countdown}`);
    else task.tellOfOutage(`${outage}. The task keeps its secrets, and ${countdown}`, leaseEndMs);
    return verdict === "wait" ? leaseEndMs - nowMs + TIMER_MARGIN_MS : Infinity;
  }
}
