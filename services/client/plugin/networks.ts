import { err, ok, type Result } from "#core/base";
import type { NetworkOwner } from "#client/driver/contract";
import { Driver, NetworkIsolationSpec_NetworkIsolationMode as NetworkMode } from "#plugin-protocol/driver";
import type { Plugin } from "./plugin.ts";
import { Records } from "./records.ts";
import type { OwnNetwork } from "./task.ts";

const CONNECT_MS = 30_000;
/** Creating a network may include pulling the image of a container that holds it. */
const CREATE_MS = 300_000;

/** Lets a plugin create the network namespaces of groups, if its tasks cannot join any others. */
export class PluginNetworks implements NetworkOwner {
  readonly records: Records<OwnNetwork>;
  readonly #plugin: Plugin;

  constructor(driver: string, plugin: Plugin) {
    this.#plugin = plugin;
    this.records = new Records(plugin.context.stateDirectory, "drivers", driver, "networks");
  }

  async create(allocId: string, hostname: string, signal: AbortSignal): Promise<Result<{ namespacePath: string }>> {
    const channel = await this.#plugin.connected(CONNECT_MS, signal);
    if (channel === undefined) return err("unavailable", this.#plugin.trouble);
    const limits = { timeoutMs: CREATE_MS, signal };
    const created = await channel.call(Driver.method.createNetwork, { allocId, hostname }, limits);
    if (!created.ok) return created;
    const { path = "", labels = {} } = created.value.isolationSpec ?? {};
    const saved = this.records.write(allocId, { path, labels });
    return saved.ok ? ok({ namespacePath: path }) : saved;
  }

  /** The plugin is asked even without a record, because the agent may have died before it could write one. */
  async remove(allocId: string): Promise<Result<void>> {
    const channel = await this.#plugin.connected(CONNECT_MS);
    if (channel === undefined) return err("unavailable", this.#plugin.trouble);
    const known = this.records.read(allocId);
    const isolationSpec = { mode: NetworkMode.GROUP, ...known };
    const removed = await channel.call(Driver.method.destroyNetwork, { allocId, isolationSpec });
    if (!removed.ok && removed.failure.code !== "io") return removed;
    // Plugins refuse to remove a network that is already gone, so a refusal must not block the allocation's removal.
    if (!removed.ok && known)
      this.#plugin.context.logger.log("warn", `the network of ${allocId} was not removed: ${removed.failure.message}`);
    this.records.remove(allocId);
    return ok(undefined);
  }
}
