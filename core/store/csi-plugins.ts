import { type CSIInfo, type CsiRole, csiRolesOf, type Job, type Node } from "#core/model";
import type { RowChange } from "./change.ts";
import { rowKey, RowTable } from "./row-table.ts";

/** The instances of one service of a plugin, by the ids of their nodes. */
interface Instances {
  readonly all: RowTable<readonly [nodeId: string, info: CSIInfo]>;
  readonly healthy: RowTable<readonly [nodeId: string, info: CSIInfo]>;
}

/** Everything that refers to a plugin. */
export interface PluginParts extends Readonly<Record<CsiRole, Instances>> {
  readonly id: string;
  /** The jobs that run the plugin and are not stopped. */
  readonly jobs: RowTable<Job>;
  volumeCount: number;
}

/**
 * The CSI plugins of a region. They are derived from the nodes, jobs and volumes, so they need no log entries, and a
 * plugin is removed as soon as nothing refers to it.
 */
export class CsiPlugins {
  readonly rows = new RowTable<PluginParts>();
  readonly #idsOfJob = new Map<string, readonly string[]>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  followNode(before: Node | undefined, after: Node | undefined): void {
    // Every change to a plugin wakes all who watch volumes, and most changes to a node concern no plugin.
    const parts = ["status", "csiNodePlugins", "csiControllerPlugins"] as const;
    if (parts.every((part) => before?.[part] === after?.[part])) return;
    const nodeId = (after ?? before)?.id ?? "";
    for (const [role, id] of instancesOn(before))
      this.#change(id, ({ [role]: { all, healthy } }) => [all, healthy].forEach((rows) => rows.delete(nodeId)));
    for (const [role, id, info] of instancesOn(after))
      this.#change(id, ({ [role]: { all, healthy } }) => {
        const isHealthy = info.healthy && after?.status === "ready";
        const reason = info.healthy && !isHealthy ? `the node is ${after?.status}` : info.healthDescription;
        all.set(nodeId, [nodeId, { ...info, healthy: isHealthy, healthDescription: reason }]);
        if (isHealthy) healthy.set(nodeId, [nodeId, info]);
      });
  }

  followJob(namespace: string, jobId: string, job: Job | undefined): void {
    const key = rowKey(namespace, jobId);
    for (const id of this.#idsOfJob.get(key) ?? []) this.#change(id, ({ jobs }) => jobs.delete(key));
    this.#idsOfJob.delete(key);
    if (!job || job.stop) return;
    for (const { tasks } of job.taskGroups ?? []) {
      for (const { csiPluginConfig: plugin } of tasks ?? []) {
        if (!plugin) continue;
        this.#idsOfJob.set(key, [...(this.#idsOfJob.get(key) ?? []), plugin.id]);
        this.#change(plugin.id, ({ jobs }) => jobs.set(key, job));
      }
    }
  }

  countVolume(id: string, change: 1 | -1): void {
    this.#change(id, (parts) => (parts.volumeCount += change));
  }

  #change(id: string, change: (parts: PluginParts) => unknown): void {
    const parts = this.rows.get(id) ?? {
      id,
      controller: noInstances(),
      node: noInstances(),
      jobs: new RowTable<Job>(),
      volumeCount: 0,
    };
    change(parts);
    const isUsed = parts.controller.all.size + parts.node.all.size + parts.jobs.size + parts.volumeCount > 0;
    if (isUsed) this.rows.set(id, parts);
    else this.rows.delete(id);
    this.#note({ table: "csi_plugins", id, namespace: "", kind: isUsed ? "upsert" : "delete" });
  }
}

function noInstances(): Instances {
  return { all: new RowTable(), healthy: new RowTable() };
}

/** Lists the plugins of a node. Those of a node that is down do not count, because its allocations are lost. */
function instancesOn(node: Node | undefined): (readonly [CsiRole, id: string, CSIInfo])[] {
  if (!node || node.status === "down") return [];
  return csiRolesOf("monolith").flatMap((role) =>
    Object.entries((role === "node" ? node.csiNodePlugins : node.csiControllerPlugins) ?? {}).map(
      ([id, info]) => [role, id, info] as const,
    ),
  );
}
