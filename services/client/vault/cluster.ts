import { err, ok, type Result, Secret } from "#core/base";
import { type VaultBody, vaultRetryMs } from "#core/leases";
import { Alarm } from "./alarm.ts";
import type { VaultCall, VaultClusterConfig, VaultPorts } from "./contract.ts";
import { Turns } from "./turns.ts";

/** Together with one health check, these two limits make 16 connections. Renewals never wait behind reads. */
const SECRET_REQUESTS_MAX = 11;
const UPKEEP_REQUESTS_MAX = 4;
/** Cloud providers can take most of a minute to create credentials. */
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
  readonly #secretTurns = new Turns(SECRET_REQUESTS_MAX);
  readonly #upkeepTurns = new Turns(UPKEEP_REQUESTS_MAX);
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

  /** The attributes remain during an outage, because the scheduler would stop system jobs whose constraint no longer holds. */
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
    return this.#secretTurns.run(allocId, async () => (signal.aborted ? ENDED : this.#send(call, SECRET_TIMEOUT_MS)));
  }

  /** Sends a login, a renewal or a revocation. */
  upkeep(allocId: string, call: Omit<VaultCall, "method">): Promise<Result<VaultBody>> {
    const method = call.json ? "POST" : "GET";
    return this.#upkeepTurns.run(allocId, () => this.#send({ ...call, method }, UPKEEP_TIMEOUT_MS));
  }

  /** Waits before the next attempt. During an outage, it waits for the end of the outage. */
  pause(alarm: Alarm, earlierFailures: number, longestMs = Infinity): Promise<void> {
    if (this.#outage !== undefined) return alarm.sleep(Infinity, this.listeners);
    return alarm.sleep(Math.min(vaultRetryMs(earlierFailures, this.ports.random), longestMs), this.listeners);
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

  /** Only the health check declares an outage. Otherwise, a job could stop other tasks by reading a path that hangs. */
  async #send(call: VaultCall, timeoutMs: number): Promise<Result<VaultBody>> {
    const refusal = this.#refusal();
    if (refusal) return refusal;
    const answer = await this.config.api.send(call, timeoutMs);
    if (answer.ok) return answer;
    // While Vault is sealing itself, it refuses requests with all kinds of errors. An earlier check may have missed that.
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
