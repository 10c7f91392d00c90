import type { TimerHandle } from "#core/base";
import type { Command } from "#core/fsm";
import type { RolloutRecord } from "#core/model";
import { type Exchange, exchangesOf, commandsAfterAnswer, nextTurnStep, rolloutMessages } from "#core/rollout";
import { type ChangeSet, rowKey } from "#core/store";
import type { RolloutPorts } from "./ports.ts";

const TICK_MS = 1000;
/**
 * The interval at which a peer is contacted even if nothing has changed, in case it has lost or replaced the rollout.
 */
const REPEAT_MS = 10_000;
/** The delay before an exchange is repeated if it has failed, or if the rollout is still undecided. */
const RETRY_MS = 2000;
const ANSWER_MS = 5000;
/** The maximum number of exchanges with one region that wait for an answer. */
const EXCHANGES_MAX = 64;

/** The last exchange with one region about one rollout. */
interface Contact {
  readonly news: number;
  /** The time at which the exchange is repeated. It is infinite while the answer is outstanding. */
  readonly dueMs: number;
}

/**
 * Advances this region's rollouts during one term of its leader. It keeps only its recent contacts in memory, so the
 * next leader can continue from the replicated state alone.
 */
export class Driver {
  readonly #ports: RolloutPorts;
  readonly #isDeciding: (rolloutId: string) => boolean;
  readonly #changed = new Set<string>();
  readonly #writing = new Set<string>();
  /** The contacts of each record, by rollout and region. */
  readonly #contacts = new Map<string, Map<string, Contact>>();
  readonly #outstanding = new Map<string, number>();
  /** For each region, the queue of records that wait because `EXCHANGES_MAX` exchanges with it are outstanding. */
  readonly #queues = new Map<string, Set<string>>();
  #soon: TimerHandle | undefined;
  #tick: TimerHandle | undefined;
  #isStopped = false;

  constructor(ports: RolloutPorts, isDeciding: (rolloutId: string) => boolean) {
    this.#ports = ports;
    this.#isDeciding = isDeciding;
    this.#wakeAll();
  }

  stop(): void {
    this.#isStopped = true;
    this.#soon?.cancel();
    this.#tick?.cancel();
  }

  changed({ rows }: ChangeSet): void {
    const { rollouts } = this.#ports.store();
    if (rollouts.rows.size === 0) return;
    for (const { table, namespace, id, jobId = "" } of rows) {
      if (table === "rollouts") this.#wake(rowKey(namespace, id));
      const isProgress = table === "deployments" || table === "evals";
      if (isProgress && rollouts.open.has(rowKey(namespace, jobId))) this.#wake(rowKey(namespace, jobId));
    }
  }

  #wakeAll(): void {
    this.#tick = undefined;
    for (const key of [...this.#ports.store().rollouts.open, ...this.#contacts.keys()]) this.#wake(key);
  }

  #wake(key: string): void {
    if (this.#isStopped) return;
    const { timers } = this.#ports;
    this.#changed.add(key);
    this.#soon ??= timers.after(0, () => this.#run());
    this.#tick ??= timers.after(TICK_MS, () => this.#wakeAll());
  }

  #run(): void {
    this.#soon = undefined;
    const keys = [...this.#changed];
    this.#changed.clear();
    // Queued records go first. Otherwise the same records would use up `EXCHANGES_MAX` at every tick, and the others
    // would starve.
    for (const [region, queue] of this.#queues) {
      for (const key of queue) {
        if (this.#isBusy(region)) break;
        queue.delete(key);
        this.#visit(key);
      }
      if (queue.size === 0) this.#queues.delete(region);
    }
    for (const key of keys) this.#visit(key);
  }

  #visit(key: string): void {
    const record = this.#ports.store().rollouts.rows.get(key);
    if (record) void this.#step(key, record);
    this.#contactPeers(key, record ? exchangesOf(record) : []);
  }

  async #step(key: string, record: RolloutRecord): Promise<void> {
    if (this.#writing.has(key)) return;
    const command = this.#releaseOf(record) ?? nextTurnStep(this.#ports.store(), record, this.#ports);
    if (!command) return;
    this.#writing.add(key);
    const written = await this.#ports.propose(command);
    this.#writing.delete(key);
    if (!written.ok) return;
    if (command.name === "rolloutAdvance") {
      const { namespace, jobId: job, status, statusDescription: description } = command.payload;
      this.#ports.logger.log("info", "a multi-region deployment has changed", { namespace, job, status, description });
    }
    this.#wake(key);
  }

  /** Gives up a rollout that this region began to coordinate and that no request is deciding any more. */
  #releaseOf({ namespace, jobId, region, claims }: RolloutRecord): Command | undefined {
    const abandoned = claims?.find(({ rollout }) => rollout.coordinator === region && !this.#isDeciding(rollout.id));
    return abandoned && { name: "rolloutRelease", payload: { namespace, jobId, id: abandoned.rollout.id } };
  }

  #contactPeers(key: string, exchanges: readonly Exchange[]): void {
    const { clock, store } = this.#ports;
    const isOpen = store().rollouts.open.has(key);
    const contacts = this.#contacts.get(key) ?? new Map<string, Contact>();
    this.#contacts.set(key, contacts);
    const named = new Map(exchanges.map((each) => [rowKey(each.request.rollout.id, each.region), each]));
    for (const name of contacts.keys()) if (!named.has(name)) contacts.delete(name);
    let isQueued = false;
    for (const [name, exchange] of named) {
      const { news, dueMs } = contacts.get(name) ?? { news: -1, dueMs: 0 };
      const isDue = dueMs !== Infinity && (news !== exchange.news || (isOpen && dueMs <= clock.monotonicMs()));
      if (!isDue) continue;
      if (this.#isBusy(exchange.region)) {
        this.#queues.set(exchange.region, (this.#queues.get(exchange.region) ?? new Set<string>()).add(key));
        isQueued = true;
        continue;
      }
      contacts.set(name, { news: exchange.news, dueMs: Infinity });
      void this.#exchange(exchange).then((waitMs) => {
        contacts.set(name, { news: exchange.news, dueMs: clock.monotonicMs() + waitMs });
        if (this.#contacts.has(key)) this.#wake(key);
      });
    }
    // The contacts of a finished rollout are dropped even if the last exchange has failed. A peer that has missed the
    // final state still counts the rollout as open, and asks for that state itself.
    if (!isOpen && !isQueued && [...contacts.values()].every(({ dueMs }) => dueMs !== Infinity))
      this.#contacts.delete(key);
  }

  /** Carries out an exchange, and returns the delay after which it should be repeated. */
  async #exchange(exchange: Exchange): Promise<number> {
    const { regions, store, propose } = this.#ports;
    const { region, request } = exchange;
    this.#count(region, 1);
    const answer = await regions.send(region, rolloutMessages.sync, request, { timeoutMs: ANSWER_MS });
    this.#count(region, -1);
    // After a failure, drop the region's queue, or every queued record would try the failing region in quick
    // succession. The next tick fills the queue again.
    if (!answer.ok) this.#queues.delete(region);
    if (!answer.ok || this.#isStopped) return RETRY_MS;
    for (const command of commandsAfterAnswer(store(), exchange, answer.value, this.#ports))
      if (!(await propose(command)).ok) return RETRY_MS;
    return answer.value.isUndecided ? RETRY_MS : REPEAT_MS;
  }

  #isBusy(region: string): boolean {
    return (this.#outstanding.get(region) ?? 0) >= EXCHANGES_MAX;
  }

  #count(region: string, change: 1 | -1): void {
    const count = (this.#outstanding.get(region) ?? 0) + change;
    if (count === 0) this.#outstanding.delete(region);
    else this.#outstanding.set(region, count);
  }
}
