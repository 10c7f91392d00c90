import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { err, type Logger, ok, type Result } from "#core/base";
import type { AllocNetworkStatus } from "#core/model";
import type { Driver, NetworkOwner, NodePort } from "#client/driver/contract";
import { readChecked, writeChecked } from "#client/state";
import { type CniRequest, callPlugin, mappedPorts, type Plugin, statusOf } from "./cni.ts";
import { ensureRule, type Rule, removeMasquerade } from "./firewall.ts";
import { adoptNamespace, createNamespace, hasNamespace, namespacePath, removeNamespace } from "./namespace.ts";
import type { JsonObject } from "./programs.ts";

const VERSIONS = { current: 1, oldest: 1 };
/**
 * After this many failed removals, plugins that fail are skipped, so that they cannot block the removal of the
 * namespace forever.
 */
const REMOVAL_FAILURES_MAX = 3;

/** Describes the network of an allocation completely, so that it can be removed after the configuration has changed. */
export interface NetworkPlan extends CniRequest {
  readonly hostname: string;
  /** The driver that creates the namespace. It is empty if the node does that. */
  readonly driver: string;
  readonly sharedRules: readonly Rule[];
}

interface Progress {
  readonly plan: NetworkPlan;
  /** The number of plugins that may have created something. */
  readonly called: number;
  /** The position of a plugin that has refused to connect the allocation. */
  readonly refusedAt?: number;
  readonly result?: JsonObject;
  /** The path of the namespace that the driver has created. */
  readonly origin?: string;
  readonly isComplete?: boolean;
  readonly failedRemovals?: number;
}

type Drivers = ReadonlyMap<string, Driver>;

/**
 * The connection of one allocation to its network. Each step is recorded before it is taken. The record is under /run, so it
 * lasts exactly as long as the namespaces and rules that it describes, even if the data directory is lost.
 */
export class Attachment {
  #progress: Progress;

  private constructor(progress: Progress) {
    this.#progress = progress;
  }

  static find(folder: string): Attachment | undefined {
    const read = readChecked(recordPath(folder), VERSIONS);
    return read.ok && read.value ? new Attachment(read.value.body as Progress) : undefined;
  }

  /**
   * Loads the attachment. If a reboot has erased its record, all plugins count as called, because any of them may still
   * hold an address on disk.
   */
  static of(plan: NetworkPlan): Attachment {
    return Attachment.find(plan.folder) ?? new Attachment({ plan, called: plan.network.plugins.length });
  }

  get isIntact(): boolean {
    const { plan, origin, isComplete } = this.#progress;
    return isComplete === true && hasNamespace(plan.allocId, origin);
  }

  get mappedPorts(): NodePort[] {
    return mappedPorts(this.#progress.plan);
  }

  get status(): AllocNetworkStatus {
    return statusOf(this.#progress.result);
  }

  async create(drivers: Drivers, signal: AbortSignal): Promise<Result<unknown>> {
    const { network, sharedRules, folder } = this.#progress.plan;
    const steps: Step[] = [
      () => this.#createNamespace(this.#owner(drivers), signal),
      ...network.plugins.flatMap((_, at) => [() => this.#record({ called: at + 1 }), () => this.#connect(at)]),
      ...sharedRules.map((rule) => () => ensureRule(folder, rule)),
      () => this.#record({ isComplete: true }),
    ];
    const begun = this.#record({ called: 0 });
    return begun.ok ? inOrder(steps, signal) : begun;
  }

  async remove(drivers: Drivers | undefined, logger: Logger): Promise<Result<void>> {
    const { plan, called, failedRemovals = 0 } = this.#progress;
    this.#record({ isComplete: false });
    const removed = await inOrder([
      ...Array.from({ length: called }, (_, at) => () => this.#disconnect(at, logger)).toReversed(),
      () => removeMasquerade(plan),
      () => removeNamespace(plan),
      () => this.#owner(drivers)?.remove(plan.allocId) ?? ok(undefined),
    ]);
    if (removed.ok) rmSync(plan.folder, { recursive: true, force: true });
    else this.#record({ failedRemovals: failedRemovals + 1 });
    return removed;
  }

  #owner(drivers: Drivers | undefined): NetworkOwner | undefined {
    return drivers?.get(this.#progress.plan.driver)?.groupNetwork;
  }

  async #createNamespace(owner: NetworkOwner | undefined, signal: AbortSignal): Promise<Result<unknown>> {
    const { plan } = this.#progress;
    if (owner === undefined) return createNamespace(plan);
    const created = await owner.create(plan.allocId, plan.hostname, signal);
    if (!created.ok) return created;
    this.#record({ origin: created.value.namespacePath });
    return adoptNamespace(plan, created.value.namespacePath);
  }

  async #connect(at: number): Promise<Result<unknown>> {
    const added = await this.#call("ADD", at);
    this.#record(added.ok ? { result: added.value } : { refusedAt: at });
    return added;
  }

  /**
   * Calls a plugin with DEL. Once that has finished, the plugin is never called again: when the address is free,
   * another allocation may get it, and the plugin `firewall` would then remove the rules of that allocation.
   */
  async #disconnect(at: number, logger: Logger): Promise<Result<unknown>> {
    const { plan, refusedAt, failedRemovals = 0 } = this.#progress;
    const deleted = await this.#call("DEL", at);
    if (!deleted.ok) {
      // The failure is ignored for a plugin that has refused ADD, because it will keep refusing the same arguments.
      if (at !== refusedAt && failedRemovals < REMOVAL_FAILURES_MAX) return deleted;
      logger.log("warn", `the network of ${plan.allocId} is removed although ${deleted.failure.message}`);
    }
    this.#record({ called: at });
    return ok(undefined);
  }

  #call(command: "ADD" | "DEL", at: number): Promise<Result<JsonObject>> {
    const { plan, result } = this.#progress;
    const plugin = plan.network.plugins[at] as Plugin;
    const path = hasNamespace(plan.allocId) ? namespacePath(plan.allocId) : "";
    return callPlugin(plan, { command, plugin, namespacePath: path, previous: result });
  }

  #record(change: Partial<Progress>): Result<void> {
    this.#progress = { ...this.#progress, ...change };
    const { folder } = this.#progress.plan;
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
    } catch (cause) {
      return err("io", `cannot create ${folder}: ${(cause as Error).message}`);
    }
    return writeChecked(recordPath(folder), VERSIONS.current, this.#progress);
  }
}

function recordPath(folder: string): string {
  return join(folder, "progress");
}

type Step = () => Result<unknown> | Promise<Result<unknown>>;

/** Runs steps until one fails. A step that has begun is not interrupted, because it would leave its work half done. */
async function inOrder(steps: readonly Step[], signal?: AbortSignal): Promise<Result<void>> {
  for (const step of steps) {
    const done = signal?.aborted ? err("cancelled", "the allocation was stopped") : await step();
    if (!done.ok) return done;
  }
  return ok(undefined);
}
