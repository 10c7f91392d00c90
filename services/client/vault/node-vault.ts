import { ok, ownMember, type Result } from "#core/base";
import type { Node } from "#core/model";
import type { Outages } from "#client/outages";
import { Alarm } from "./alarm.ts";
import { VaultCluster } from "./cluster.ts";
import type { VaultClusterConfig, VaultPorts, VaultTask } from "./contract.ts";
import type { Grant } from "./grant.ts";
import { SecretManager } from "./manager.ts";
import { type GrantRecord, VaultRecords } from "./records.ts";
import { TaskSession } from "./session.ts";

/** The maximum time that an agent waits for tokens to be revoked when it shuts down after stopping its tasks. */
const LAST_REVOCATIONS_MS = 2_000;

interface NodeObserver {
  isLive(allocId: string): boolean;
  readonly outages: Outages;
  node(): Node;
  changed(node: Node): void;
}

/** The Vault clusters of a node, and the secret managers of its allocations. */
export class NodeVault {
  readonly #ports: VaultPorts;
  readonly #records: VaultRecords;
  readonly #clusters = new Map<string, VaultCluster>();
  readonly #managers = new Map<string, SecretManager>();
  readonly #sessions = new Map<string, TaskSession>();
  readonly #restored: Grant[] = [];
  readonly #idle: Alarm;

  private constructor(configs: readonly VaultClusterConfig[], stateDirectory: string, ports: VaultPorts) {
    this.#ports = ports;
    this.#idle = new Alarm(ports.timers);
    this.#records = new VaultRecords(stateDirectory, ports);
    const attributes = this.#records.readAttributes();
    for (const config of configs)
      this.#clusters.set(config.name, new VaultCluster(config, ports, ownMember(attributes, config.name) ?? {}));
  }

  static open(configs: readonly VaultClusterConfig[], stateDirectory: string, ports: VaultPorts): Result<NodeVault> {
    const vault = new NodeVault(configs, stateDirectory, ports);
    const records = vault.#records.readGrants();
    if (!records.ok) return records;
    for (const record of records.value) vault.#restore(record);
    return ok(vault);
  }

  start(observer: NodeObserver): void {
    for (const [allocId, manager] of this.#managers) if (!observer.isLive(allocId)) manager.release(() => true);
    for (const grant of this.#restored.splice(0)) void this.#managerOf(grant.record.allocId).maintain(grant);
    for (const [name, cluster] of this.#clusters) {
      const changed = (): void => {
        this.#records.writeAttributes(
          Object.fromEntries([...this.#clusters].map(([key, each]) => [key, each.attributes])),
        );
        observer.outages.set("vault", name, cluster.outage);
        observer.changed(this.describe(observer.node()));
      };
      cluster.listeners.add(changed);
      // Report the state now, because a task taken over from the previous agent may have used the cluster before the
      // listener was added.
      changed();
      void cluster.keepChecking();
    }
  }

  describe(node: Node): Node {
    const attributes = { ...node.attributes, "plugins.secrets.vault.version": "1.0.0" };
    for (const cluster of this.#clusters.values()) Object.assign(attributes, cluster.attributes);
    return { ...node, attributes };
  }

  sessionOf(allocId: string, task: string): TaskSession | undefined {
    return this.#sessions.get(`${allocId}/${task}`);
  }

  openSession(allocId: string, task: VaultTask): TaskSession | undefined {
    const cluster = this.#clusters.get(task.block.cluster || "default");
    if (!cluster) return undefined;
    const session = new TaskSession(task, cluster, this.#managerOf(allocId));
    this.#sessions.set(`${allocId}/${task.name}`, session);
    return session;
  }

  /** Revokes the token of a task that has ended, and the leases that no other task holds. */
  release(allocId: string, task: string): void {
    const manager = this.#managers.get(allocId);
    if (!manager) return;
    this.sessionOf(allocId, task)?.close();
    this.#sessions.delete(`${allocId}/${task}`);
    manager.release((holder) => holder === task);
  }

  async close(haveTasksEnded: boolean): Promise<void> {
    if (haveTasksEnded && this.#managers.size > 0) await this.#idle.sleep(LAST_REVOCATIONS_MS);
    for (const parts of [this.#sessions, this.#managers, this.#clusters])
      for (const part of parts.values()) part.close();
    this.#records.close();
  }

  #restore(record: GrantRecord): void {
    const cluster = this.#clusters.get(record.cluster);
    if (cluster) return void this.#restored.push(this.#managerOf(record.allocId).restore(cluster, record));
    const message = `a secret is left to expire, because the Vault cluster "${record.cluster}" is no longer configured`;
    this.#ports.logger.log("warn", message, { allocation: record.allocId });
    this.#records.remove(record);
  }

  #managerOf(allocId: string): SecretManager {
    const manager = this.#managers.get(allocId) ?? new SecretManager(allocId, this.#records, () => this.#tidy(allocId));
    this.#managers.set(allocId, manager);
    return manager;
  }

  #tidy(allocId: string): void {
    if (this.#managers.get(allocId)?.isIdle) this.#managers.delete(allocId);
    if (this.#managers.size === 0) this.#idle.ring();
  }
}
