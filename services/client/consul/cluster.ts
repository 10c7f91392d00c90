import { join } from "node:path";
import { type Failure, failureOf, ok, type Result } from "#core/base";
import type { ConsulFacts } from "#core/consul";
import { sleep } from "#client/waiting";
import { warnAbandoned } from "./abandoned.ts";
import type { ClusterSettings, ConsulApi, ConsulNode, ConsulPorts } from "./contract.ts";
import { ClusterFiles } from "./files.ts";
import { Logins } from "./logins.ts";
import { Registry } from "./registry.ts";

/** The longest time between two comparisons of the wanted services with those of the Consul agent. */
const SYNC_INTERVAL_MS = 5_000;
/** The time between two comparisons with Consul during an outage, and while a rollout or `check_restart` depends on checks. */
const QUICK_INTERVAL_MS = 1_000;
/**
 * The shortest time between two audits of the version, the tokens and the catalogue. Audits are less frequent than
 * rounds, because they put load on Consul's servers.
 */
const AUDIT_INTERVAL_MS = 8_000;
/** The longest time until an agent without a `consul` block notices a local Consul. */
const SEARCH_INTERVAL_MS = 15_000;
/** The maximum time that an agent spends on removing services when it stops. */
const CLOSE_MS = 1_500;
/** Changes that arrive within this time share a round. */
const GATHER_MS = 20;

interface ClusterPorts extends ConsulPorts {
  readonly agent: string;
  readonly onFacts: () => void;
}

/** Runs the rounds in which an agent synchronises with one Consul cluster. */
export class ConsulCluster {
  readonly settings: ClusterSettings;
  readonly logins: Logins;
  readonly registry: Registry;
  readonly #ports: ClusterPorts;
  #api: ConsulApi | undefined;
  #facts: ConsulFacts | undefined;
  #trouble: Failure | undefined;
  #files: ClusterFiles | undefined;
  #nodeId = "";
  #auditDueMs = 0;
  #wake = new AbortController();
  #running: Promise<void> | undefined;
  #isClosing = false;
  /** Whether the cluster was configured or in use at the end of the previous round. */
  #wasWanted = false;
  #isGivenUp = false;

  constructor(settings: ClusterSettings, ports: ClusterPorts) {
    this.settings = settings;
    this.#ports = ports;
    const wake = (): void => this.#wake.abort();
    this.logins = new Logins({ ...ports, settings, wake });
    const registrant = () => ({ agent: ports.agent, nodeId: this.#nodeId });
    this.registry = new Registry({ ...ports, logins: this.logins, wake, registrant });
  }

  get api(): ConsulApi | undefined {
    return this.#api;
  }

  /**
   * The last known facts about the cluster, from which the node's Consul attributes come. They are kept during outages
   * and restarts, because the node would otherwise stop meeting the constraints of the jobs that it runs.
   */
  get facts(): ConsulFacts | undefined {
    return this.#facts;
  }

  get trouble(): Failure | undefined {
    return this.#trouble;
  }

  attach(node: ConsulNode): Result<void> {
    this.#files = new ClusterFiles(join(node.stateDirectory, "consul", this.settings.name), this.#ports);
    const stored = this.#files.read();
    if (!stored.ok) return stored;
    this.#nodeId = node.id;
    this.#facts = stored.value.facts;
    this.logins.attach(node, this.#files, stored.value.logins);
    return ok(undefined);
  }

  start(): void {
    // An agent without a client has no node id. It talks to Consul only if its configuration asks for that.
    if (this.settings.isConfigured || this.#nodeId !== "") this.#running = this.#run();
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.registry.advertise([]);
    const over = new AbortController();
    if (this.#api) await Promise.race([this.#running, sleep(this.#ports.timers, CLOSE_MS, over.signal)]);
    over.abort();
    this.logins.close();
    this.#files?.close();
    this.#api?.close();
  }

  async #run(): Promise<void> {
    const { timers, random } = this.#ports;
    do {
      this.#wake = new AbortController();
      const done = await this.#round().catch((thrown: unknown) => ({ ok: false, failure: failureOf(thrown) }) as const);
      this.#report(done.ok ? undefined : done.failure);
      if (!this.#isClosing) await sleep(timers, this.#intervalMs * (1 - random.fraction() / 4), this.#wake.signal);
      if (!this.#isClosing) await sleep(timers, GATHER_MS);
    } while (!this.#isClosing || (this.#api && this.#wake.signal.aborted));
    await this.logins.settled();
  }

  get #isWanted(): boolean {
    return this.settings.isConfigured || this.registry.isUsed || this.logins.isUsed;
  }

  get #intervalMs(): number {
    if (!this.#isWanted) return SEARCH_INTERVAL_MS;
    return this.#trouble || this.registry.needsChecks || this.logins.isWaiting ? QUICK_INTERVAL_MS : SYNC_INTERVAL_MS;
  }

  async #round(): Promise<Result<unknown>> {
    const connected = this.#api ? ok(this.#api) : await this.settings.connect();
    if (!connected.ok) return connected;
    const api = connected.value;
    const nowMs = this.#ports.clock.monotonicMs();
    const isAudit = !this.#isClosing && (nowMs >= this.#auditDueMs || this.#trouble !== undefined);
    const described = isAudit ? await this.#describe(api) : ok(undefined);
    this.#api = api;
    // The round continues if Consul refuses the agent's token, because workloads have tokens of their own.
    if (!described.ok && described.failure.code !== "denied") return described;
    if (nowMs >= this.#auditDueMs) {
      this.#auditDueMs = nowMs + AUDIT_INTERVAL_MS;
      this.logins.doubtSome();
    }
    const synced = await this.registry.sync(api);
    this.#tendLogins(api);
    if (!described.ok) return described;
    if (!synced.ok || !isAudit || !this.#facts) return synced;
    const audited = await this.registry.audit(api, { name: this.#facts.nodeName });
    this.#tendLogins(api);
    return audited;
  }

  #tendLogins(api: ConsulApi): void {
    this.logins.tend(api, this.#facts?.hasAcls ?? true, this.registry.registeredAllocations);
  }

  async #describe(api: ConsulApi): Promise<Result<unknown>> {
    const facts = await api.describe();
    if (facts.ok) this.#setFacts(facts.value);
    return facts;
  }

  #setFacts(facts: ConsulFacts | undefined): void {
    if (this.#isClosing || JSON.stringify(facts) === JSON.stringify(this.#facts)) return;
    this.#facts = facts;
    this.#files?.writeFacts(facts);
    this.#ports.onFacts();
  }

  #report(trouble: Failure | undefined): void {
    if (this.#isClosing) return;
    // After an outage, audit at once and check all tokens, because Consul may have lost its state.
    if (this.#trouble && !trouble) {
      this.#auditDueMs = 0;
      this.logins.doubtAll();
    }
    this.#trouble = trouble;
    const isWanted = this.#isWanted;
    if (trouble && !isWanted) this.#giveUp();
    else {
      if (isWanted || this.#wasWanted) this.#ports.outages.set("consul", this.settings.name, trouble?.message);
      this.#wasWanted = isWanted;
      this.#isGivenUp = false;
    }
    this.registry.notify(trouble);
    this.logins.notify();
  }

  /** Stops reporting on a cluster that is neither configured nor used, and that cannot be reached. */
  #giveUp(): void {
    if (this.#isGivenUp) return;
    const { tokenCount } = this.logins;
    if (this.#wasWanted || tokenCount > 0) warnAbandoned(this.#ports.logger, this.settings.name, tokenCount);
    this.#ports.outages.forget("consul", this.settings.name);
    this.#setFacts(undefined);
    this.#wasWanted = false;
    this.#isGivenUp = true;
  }
}
