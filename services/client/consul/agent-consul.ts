import { failure, ok, type Result } from "#core/base";
import { type ConsulFacts, consulNamespaceOf } from "#core/consul";
import { type Allocation, consulClusterOf, type Task, type TaskGroup } from "#core/model";
import { type Reading, reading } from "#core/telemetry";
import { warnOfRemovedClusters } from "./abandoned.ts";
import { ConsulCluster } from "./cluster.ts";
import type { ClusterSettings, ConsulNode, ConsulObserver, ConsulPorts, ConsulQuery } from "./contract.ts";
import { TaskWatch } from "./task-watch.ts";

interface ConsulTask {
  readonly allocation: Allocation;
  readonly group: TaskGroup;
  readonly task: Task;
}

/** All Consul clusters of an agent. */
export class AgentConsul {
  onFacts: (() => void) | undefined;
  readonly clusters: ReadonlyMap<string, ConsulCluster>;
  readonly #ports: ConsulPorts;
  readonly #closed = new AbortController();

  /** `agent` distinguishes this agent from others that use the same Consul agent. */
  constructor(agent: string, settings: readonly ClusterSettings[], ports: ConsulPorts) {
    this.#ports = ports;
    const shared = { ...ports, agent, onFacts: () => this.onFacts?.() };
    this.clusters = new Map(settings.map((each) => [each.name, new ConsulCluster(each, shared)]));
  }

  /** Reads the state that the previous agent has left. */
  attach(node: ConsulNode): Result<void> {
    warnOfRemovedClusters(node.stateDirectory, this.clusters, this.#ports);
    return [...this.clusters.values()].map((cluster) => cluster.attach(node)).find((each) => !each.ok) ?? ok(undefined);
  }

  /**
   * Starts syncing with all clusters. Call this only after the allocations have been restored, because syncing removes
   * the services that no allocation has claimed.
   */
  start(): void {
    for (const cluster of this.clusters.values()) cluster.start();
  }

  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  get gauges(): Reading[] {
    return [...this.clusters].flatMap(([cluster, { registry }]) => [
      reading("nomad.client.consul.services", registry.counts.services, { cluster }),
      reading("nomad.client.consul.checks", registry.counts.checks, { cluster }),
    ]);
  }

  get facts(): ReadonlyMap<string, ConsulFacts> {
    return new Map([...this.clusters].flatMap(([name, { facts }]) => (facts ? [[name, facts] as const] : [])));
  }

  cluster(name: string): Result<ConsulCluster> {
    const cluster = this.clusters.get(name);
    const message = `this node has no Consul cluster ${JSON.stringify(name)}; add a consul block with that name to its agent`;
    return cluster ? ok(cluster) : { ok: false, failure: failure("invalid", message) };
  }

  /** Watches a query with the cluster, namespace and permissions of a task. The first watch logs the task in. */
  watch({ allocation, group, task }: ConsulTask, query: ConsulQuery, observer: ConsulObserver): Disposable {
    const cluster = this.cluster(consulClusterOf(group, task));
    const workload = { allocId: allocation.id, task: task.name, service: "" };
    const namespace = consulNamespaceOf(group, task);
    if (cluster.ok) return new TaskWatch(cluster.value, { workload, namespace, query }, observer);
    queueMicrotask(() => observer.degraded(cluster.failure));
    return { [Symbol.dispose]: () => undefined };
  }

  /** Removes the agent's own services, and the services and tokens of allocations that have ended. */
  async close(): Promise<void> {
    this.#closed.abort();
    await Promise.all([...this.clusters.values()].map((cluster) => cluster.close()));
  }
}
