import { err, ok, type Result, Secret } from "#core/base";
import { type VaultBody, vaultRetryMs } from "#core/leases";
import { Alarm } from "./alarm.ts";
import type { VaultCall, VaultClusterConfig, VaultPorts } from "./contract.ts";
import type { GrantRecord } from "./records.ts";
import { ConcurrencyLimit, ConcurrencyLimitByKey } from "./concurrency-limit.ts";

/**
 * The maximum numbers of concurrent requests of each kind. The limits are separate, so that no kind waits behind
 * another. Together with the health check, they add up to 16 connections.
 */
const SECRET_REQUESTS_MAX = 8;
const TOKEN_REQUESTS_MAX = 3;
const LEASE_REQUESTS_MAX = 4;
/**
 * Further limits for each path and mount. If the database behind a path hangs, so do the requests to Vault, and these
 * limits keep connections free for other paths and mounts.
 */
const SECRET_REQUESTS_PER_PATH_MAX = 4;
const LEASE_REQUESTS_PER_PATH_MAX = 1;
const LEASE_REQUESTS_PER_MOUNT_MAX = 3;
/** The timeout is long, because cloud providers can take most of a minute to create credentials. */
const SECRET_TIMEOUT_MS = 60_000;
const UPKEEP_TIMEOUT_MS = 10_000;
const CHECK_INTERVAL_MS = 15_000;
const OUTAGE_CHECK_MS_MAX = 2_000;

export const NO_TOKEN: Secret = new Secret("");
export const ENDED: Result<never> = err("cancelled", "the task was stopped");

/** The connection of a node to one Vault cluster. During an outage, only its health check sends requests. */
export class VaultCluster {
  readonly config: VaultClusterConfig;
  readonly ports: VaultPorts;
  /** These functions are called when an outage begins or ends, and when the attributes change. */
  readonly listeners = new Set<() => void>();
  readonly #secretLimit = new ConcurrencyLimit(SECRET_REQUESTS_MAX);
  readonly #secretLimitByPath = new ConcurrencyLimitByKey(SECRET_REQUESTS_PER_PATH_MAX);
  readonly #tokenLimit = new ConcurrencyLimit(TOKEN_REQUESTS_MAX);
  readonly #leaseLimit = new ConcurrencyLimit(LEASE_REQUESTS_MAX);
  readonly #leaseLimitByPath = new ConcurrencyLimitByKey(LEASE_REQUESTS_PER_PATH_MAX);
  readonly #leaseLimitByMount = new ConcurrencyLimitByKey(LEASE_REQUESTS_PER_MOUNT_MAX);
  readonly #alarm: Alarm;
  #attributes: Readonly<Record<string, string>>;
  #outage: string | undefined;
  #checking: Promise<void> | undefined;

  constructor(config: VaultClusterConfig, ports: VaultPorts, attributes: Readonly<Record<string, string>>) {
    this.config = config;
    this.ports = ports;
    this.#attributes = attributes;
    this.#alarm = new Alarm(ports.timers);
  }

  /** The reason why the cluster is unavailable, if it is. */
  get outage(): string | undefined {
    return this.#outage;
  }

  /**
   * The node attributes that describe this cluster. They are kept during an outage, because the scheduler would
   * otherwise stop system jobs that have a constraint on them.
   */
  get attributes(): Readonly<Record<string, string>> {
    return this.#attributes;
  }

  async keepChecking(): Promise<void> {
    let failures = 0;
    while (!this.#alarm.isStopped()) {
      await this.check();
      failures = this.#outage === undefined ? 0 : failures + 1;
      const delayMs = failures ? vaultRetryMs(failures, this.ports.random, OUTAGE_CHECK_MS_MAX) : CHECK_INTERVAL_MS;
      await this.#alarm.sleep(delayMs, this.listeners);
    }
  }

  /** Sends a request whose path a job has chosen. */
  request(allocId: string, call: VaultCall, signal: AbortSignal): Promise<Result<VaultBody>> {
    const send = async () => (signal.aborted ? ENDED : this.#send(call, SECRET_TIMEOUT_MS));
    return this.#secretLimitByPath.run(`${call.namespace}/${call.path}`, allocId, () =>
      this.#secretLimit.run(allocId, send),
    );
  }

  /** Sends a login, or the renewal or lookup of a token. Vault answers these without asking another system. */
  upkeep(allocId: string, call: Omit<VaultCall, "method">): Promise<Result<VaultBody>> {
    const method = call.json ? "POST" : "GET";
    return this.#tokenLimit.run(allocId, () => this.#send({ ...call, method }, UPKEEP_TIMEOUT_MS));
  }

  /** Sends the renewal of a lease or a revocation, unless it is no longer wanted when its turn comes. */
  leaseUpkeep(
    record: GrantRecord,
    call: Omit<VaultCall, "method">,
    isWanted: () => boolean,
  ): Promise<Result<VaultBody>> {
    // A token without a lease has no source, so its revocation queues only behind others of the same allocation.
    const { allocId, namespace, source = { mount: "", path: allocId } } = record;
    const [mount, path] = [`${namespace}/${source.mount}`, `${namespace}/${source.path}`];
    const send = async () => (isWanted() ? this.#send({ ...call, method: "POST" }, UPKEEP_TIMEOUT_MS) : ENDED);
    return this.#leaseLimitByPath.run(path, allocId, () =>
      this.#leaseLimitByMount.run(mount, allocId, () => this.#leaseLimit.run(mount, send)),
    );
  }

  /** Waits before the next attempt. During an outage, it waits for the end of the outage. */
  pause(alarm: Alarm, earlierFailures: number): Promise<void> {
    if (this.#outage !== undefined) return alarm.sleep(Infinity, this.listeners);
    return alarm.sleep(vaultRetryMs(earlierFailures, this.ports.random), this.listeners);
  }

  check(): Promise<void> {
    return (this.#checking ??= this.#askForHealth().then((health) => {
      this.#checking = undefined;
      if (!this.#alarm.isStopped()) this.#note(health);
    }));
  }

  close(): void {
    this.#alarm.stop();
    this.config.api.close();
  }

  /**
   * Sends a request, and runs the health check if the request fails. Only that check declares an outage. Otherwise, a
   * job could cause an outage for all other tasks by reading a path that hangs.
   */
  async #send(call: VaultCall, timeoutMs: number): Promise<Result<VaultBody>> {
    const refusal = this.#refusal();
    if (refusal) return refusal;
    const answer = await this.config.api.send(call, timeoutMs);
    if (answer.ok) return answer;
    // While Vault is sealing itself, it refuses requests with all kinds of errors. A health check that is already
    // running may have missed the sealing, so wait for it and then run a new one.
    await this.#checking;
    if (!this.#alarm.isStopped()) await this.check();
    return this.#refusal() ?? answer;
  }

  #refusal(): Result<never> | undefined {
    const reason = this.#alarm.isStopped() ? "the agent is stopping" : this.#outage;
    return reason === undefined ? undefined : err("unavailable", reason);
  }

  async #askForHealth(): Promise<Result<VaultBody>> {
    const { api, address } = this.config;
    const read = (path: string) => api.send({ token: NO_TOKEN, namespace: "", method: "GET", path }, UPKEEP_TIMEOUT_MS);
    const status = await read("sys/seal-status");
    if (!status.ok) return status;
    if (status.value["sealed"] !== false) return err("unavailable", `Vault at ${address} is sealed`);
    const leader = await read("sys/leader");
    const isLeaderless = leader.ok && leader.value["ha_enabled"] === true && !leader.value["leader_address"];
    return isLeaderless ? err("unavailable", `Vault at ${address} has no active server`) : ok(status.value);
  }

  #note(health: Result<VaultBody>): void {
    const summary = (): string => JSON.stringify([this.#outage === undefined, this.#attributes]);
    const before = summary();
    this.#outage = health.ok ? undefined : health.failure.message;
    if (health.ok) this.#attributes = attributesOf(this.config.name, health.value);
    if (summary() !== before) for (const listener of this.listeners) listener();
  }
}

function attributesOf(cluster: string, status: VaultBody): Record<string, string> {
  const prefix = cluster === "default" ? "vault" : `vault.${cluster}`;
  const attributes = { [`${prefix}.accessible`]: "true" };
  for (const name of ["version", "cluster_id", "cluster_name"]) {
    const value = status[name];
    if (typeof value === "string") attributes[`${prefix}.${name}`] = value;
  }
  return attributes;
}
