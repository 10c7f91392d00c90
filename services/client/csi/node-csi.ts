import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import {
  backoffMs,
  type Clock,
  err,
  type Logger,
  messageWithHint,
  ok,
  type Random,
  type Result,
  type Secret,
  type Timers,
} from "#core/base";
import { CsiClaimRequest, CsiGrant, type Node } from "#core/model";
import { CsiAnswer, type CsiCall } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeJson, encodeJson, parseJson } from "#core/wire";
import type { ReadApi } from "#client/template";
import { sleep } from "#client/waiting";
import { CsiMounts, unhealthy } from "./mounts.ts";
import { folderName } from "./places.ts";
import { PluginInstances, type PluginTask } from "./plugins.ts";
import type { Granted } from "./protocol.ts";

const BACKOFF = { firstMs: 200, longestMs: 5_000 };
const UNMOUNT_PATIENCE_MS = 15_000;
const UNMOUNT_RETRY_MS = 500;
const GRANT_BYTES_MAX = 2 * 1024 * 1024;
/** The time limit for a claim. It includes the two minutes that a controller has to attach the volume. */
const CLAIM_TIMEOUT_MS = 180_000;

export interface NodeCsiOptions {
  readonly stateDirectory: string;
  readonly identity: { readonly id: string; readonly secretId: Secret };
  readonly readApi: ReadApi;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

/** The CSI plugins and volumes of this node. */
export class NodeCsi {
  readonly folder: string;
  readonly mounts: CsiMounts;
  /** Called when the result of `describe` has changed. */
  onChange: (() => void) | undefined;
  readonly #options: NodeCsiOptions;
  readonly #plugins: PluginInstances;

  constructor(options: NodeCsiOptions) {
    this.#options = options;
    this.folder = join(options.stateDirectory, "csi");
    this.#plugins = new PluginInstances(options, () => this.onChange?.());
    this.mounts = new CsiMounts(this.folder, this.#plugins);
  }

  describe(node: Node): Node {
    return this.#plugins.describe(node);
  }

  socketFolderOf(allocId: string, task: string): string {
    return join(this.folder, folderName(allocId, task).slice(0, 12));
  }

  /** Creates the folders of a plugin, and watches one run of its task until the result is disposed of. */
  watch(task: Omit<PluginTask, "onHealthy">): Disposable {
    const pluginId = task.config.id;
    mkdirSync(this.folder, { recursive: true, mode: 0o700 });
    for (const folder of [task.socketFolder, this.mounts.folderOf(pluginId)]) mkdirSync(folder, { recursive: true });
    // The user of a plugin's container is unknown, so the socket's folder is open to everyone. A private parent folder
    // keeps the other users of the node out.
    chmodSync(task.socketFolder, 0o777);
    return this.#plugins.watch({ ...task, onHealthy: () => void this.mounts.unmountEnded(pluginId) });
  }

  /**
   * Claims the volume of a `volume` block and mounts it. It waits for other allocations, plugins and servers until the
   * signal aborts, and calls `waiting` with the reason before each pause.
   */
  async mount(
    request: CsiClaimRequest,
    signal: AbortSignal,
    waiting: (reason: string) => void,
  ): Promise<Result<unknown>> {
    const { timers, random } = this.#options;
    for (let failures = 0; !signal.aborted; failures++) {
      const granted = await this.#claim(request, signal);
      if (signal.aborted) break;
      const mounted = granted.ok ? await this.mounts.mount(granted.value) : granted;
      if (mounted.ok || (granted.ok && mounted.failure.code !== "conflict")) return mounted;
      waiting(messageWithHint(mounted.failure));
      await sleep(timers, backoffMs(BACKOFF, failures, random), signal);
    }
    return err("cancelled", "the task was stopped while it waited for a volume");
  }

  /** Unmounts the volumes of an allocation. It waits a little for a plugin that is restarting, or that is not probed yet. */
  async unmount(allocId: string): Promise<Result<void>> {
    const { clock, timers } = this.#options;
    const deadlineMs = clock.monotonicMs() + UNMOUNT_PATIENCE_MS;
    for (;;) {
      const unmounted = await this.mounts.unmountAll(allocId);
      if (unmounted.ok || unmounted.failure.code !== "unavailable" || clock.monotonicMs() > deadlineMs)
        return unmounted;
      await sleep(timers, UNMOUNT_RETRY_MS);
    }
  }

  /** Carries out a call of the servers. `isRunning` says whether the allocation of its claim still has tasks. */
  async answer(call: CsiCall, isRunning: boolean): Promise<Result<CsiAnswer>> {
    const { operation, volume, claim } = call;
    if (operation === "unmount" && isRunning)
      return err("conflict", "the allocation is still stopping", { hint: "try again in a moment" });
    if (operation === "unmount" || operation === "grow") {
      const done = await (operation === "grow" ? this.mounts.grow(volume, claim) : this.mounts.release(volume, claim));
      return done.ok ? ok(empty(CsiAnswer)) : done;
    }
    const answer = await this.mounts.inTurn({ ...volume, externalId: volume.externalId || volume.name }, async () => {
      const plugin = this.#plugins.healthy(volume.pluginId, "controller");
      return plugin
        ? (await import("./protocol.ts")).callController(plugin, plugin.info.controllerInfo, call)
        : unhealthy(volume.pluginId);
    });
    return answer.ok ? ok(empty(CsiAnswer, answer.value)) : answer;
  }

  async #claim(request: CsiClaimRequest, stopped: AbortSignal): Promise<Result<Granted>> {
    const { readApi, identity } = this.#options;
    const signal = AbortSignal.any([stopped, AbortSignal.timeout(CLAIM_TIMEOUT_MS)]);
    const credentials = `${identity.id}:${identity.secretId.reveal("authenticate")}`;
    const answer = await readApi(
      "/v1/volumes/attach",
      GRANT_BYTES_MAX,
      signal,
      credentials,
      encodeJson(CsiClaimRequest, request),
    );
    const parsed = answer.ok ? parseJson(answer.value.text) : answer;
    const grant = parsed.ok ? decodeJson(CsiGrant, parsed.value) : parsed;
    if (!grant.ok) return grant;
    const { volume, claim, waitingFor } = grant.value;
    return volume && claim ? ok({ ...grant.value, volume, claim }) : err("conflict", waitingFor);
  }
}
