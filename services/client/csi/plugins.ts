import { setMaxListeners } from "node:events";
import { type Clock, meansNodeTrouble, messageWithHint, type Timers } from "#core/base";
import { CSIInfo, type CsiRole, csiRolesOf, type Node, type TaskCSIPluginConfig } from "#core/model";
import { empty } from "#core/schema";
import { sleep } from "#client/waiting";
import type { Endpoint } from "./connection.ts";

const PROBE_INTERVAL_MS = 5_000;
/** The time between two probes of a plugin that has not been healthy yet. */
const FIRST_PROBES_MS = 100;

/** A task that is a plugin. */
export interface PluginTask {
  readonly allocId: string;
  readonly config: TaskCSIPluginConfig;
  readonly socketFolder: string;
  /** The path at which the plugin sees the folder of its mounts. */
  readonly mountsPath: string;
  /** Resolves with true when the task runs, and with false if it will not run. */
  readonly running: Promise<boolean>;
  readonly onHealthy: () => void;
  /** Called if the plugin does not become healthy within its `health_timeout`. */
  readonly onTimeout: (reason: string) => void;
}

export interface Instance extends Endpoint {
  readonly task: PluginTask;
  info: CSIInfo;
}

/** Probes the plugins that run on this node. */
export class PluginInstances {
  readonly #options: { readonly clock: Clock; readonly timers: Timers };
  readonly #changed: () => void;
  readonly #instances = new Set<Instance>();

  constructor(options: { readonly clock: Clock; readonly timers: Timers }, changed: () => void) {
    this.#options = options;
    this.#changed = changed;
  }

  /** Watches one run of a task until the result is disposed of. */
  watch(task: PluginTask): Disposable {
    const abort = new AbortController();
    setMaxListeners(0, abort.signal);
    const pluginId = task.config.id;
    const info = empty(CSIInfo, { pluginId, allocId: task.allocId, healthDescription: "the plugin is starting" });
    const instance = { pluginId, folder: task.socketFolder, signal: abort.signal, task, info };
    this.#instances.add(instance);
    void this.#follow(instance);
    return {
      [Symbol.dispose]: () => {
        abort.abort();
        this.#instances.delete(instance);
        this.#changed();
      },
    };
  }

  /** Returns the newest healthy instance of a plugin. During an update, a node can have two. */
  healthy(pluginId: string, role: CsiRole): Instance | undefined {
    return this.#inRole(role).findLast((each) => each.pluginId === pluginId && each.info.healthy);
  }

  /** Whether the node has an instance of a plugin, even one that is unhealthy or about to restart. */
  has(pluginId: string, role: CsiRole): boolean {
    return this.#inRole(role).some((each) => each.pluginId === pluginId);
  }

  describe(node: Node): Node {
    const infos = (role: CsiRole, other: Partial<CSIInfo>) =>
      Object.fromEntries(
        this.#inRole(role).map(({ pluginId, info }) => [
          pluginId,
          { ...(this.healthy(pluginId, role)?.info ?? info), ...other },
        ]),
      );
    return {
      ...node,
      csiControllerPlugins: infos("controller", { nodeInfo: null }),
      csiNodePlugins: infos("node", { controllerInfo: null }),
    };
  }

  #inRole(role: CsiRole): Instance[] {
    return [...this.#instances].filter(({ task }) => csiRolesOf(task.config.type).includes(role));
  }

  async #follow(instance: Instance): Promise<void> {
    const { clock, timers } = this.#options;
    const { task, signal } = instance;
    if (!(await task.running)) return;
    const timeoutMs = task.config.healthTimeoutNs / 1e6;
    let deadlineMs = clock.monotonicMs() + timeoutMs;
    let wasHealthy = false;
    while (!signal.aborted) {
      // A probe that began in time says nothing about the deadline, because the agent may have stalled since.
      const isLate = clock.monotonicMs() > deadlineMs;
      const found = await examine(instance);
      if (signal.aborted) return;
      // A plugin usually needs a moment to listen. Reporting that would make the node register twice.
      if (found.healthy || wasHealthy) this.#update(instance, found);
      wasHealthy ||= found.healthy;
      // A probe that the node cannot make says nothing about the plugin, which may have run for long under another agent.
      if (meansNodeTrouble(found.healthDescription)) deadlineMs = clock.monotonicMs() + timeoutMs;
      else if (!wasHealthy && isLate) return task.onTimeout(found.healthDescription);
      await sleep(timers, wasHealthy ? PROBE_INTERVAL_MS : FIRST_PROBES_MS, signal);
    }
  }

  #update(instance: Instance, found: CSIInfo): void {
    if (found.healthy === instance.info.healthy) return;
    instance.info = { ...found, updateTimeMs: this.#options.clock.nowMs() };
    this.#changed();
    if (found.healthy) instance.task.onHealthy();
  }
}

/** Probes a plugin. One that has become healthy is also asked for its capabilities. */
async function examine(instance: Instance): Promise<CSIInfo> {
  const { probe, fingerprint } = await import("./protocol.ts");
  const { info, task } = instance;
  const probed = await probe(instance);
  if (probed.ok && info.healthy) return info;
  const facts = probed.ok ? await fingerprint(instance, csiRolesOf(task.config.type)) : probed;
  return facts.ok
    ? { ...info, ...facts.value, healthy: true, healthDescription: "healthy" }
    : { ...info, healthy: false, healthDescription: messageWithHint(facts.failure) };
}
