import { type Caller, lacking } from "#core/acl";
import {
  type Clock,
  err,
  type Failure,
  type Logger,
  ok,
  pick,
  type Random,
  type Result,
  shortId,
  type TimerHandle,
  type Timers,
  uuidFrom,
} from "#core/base";
import { type Command, unknownVolume } from "#core/fsm";
import { type Evaluation, type HostVolume, hostVolumeRequests, newEvaluation } from "#core/model";
import { type Store, volumeSizeMib } from "#core/store";
import { proposeWith } from "#server/leader";
import { admitVolume, type Origin } from "./admission.ts";
import { placeVolume } from "./placement.ts";

const RESUME_INTERVAL_MS = 2_000;
/** At most this many volumes are created, changed or deleted at the same time. */
const OPERATIONS_MAX = 256;

export interface HostVolumesPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<Written>>;
  readonly isLeader: () => boolean;
  readonly isConnected: (nodeId: string) => boolean;
  /**
   * Asks the node to carry out the `operation` of a volume. The node may already have done so after an earlier request.
   * A failure with the code `invalid` means that the node has refused. After any other failure, the outcome is unknown.
   */
  readonly askNode: (volume: HostVolume) => Promise<Result<HostVolume>>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

interface Written {
  readonly index: number;
}

interface Made extends Written {
  readonly volume: HostVolume;
}

/**
 * Manages the dynamic host volumes. The intent to create or delete one is in the log before its node is asked. If
 * either side fails in between, the leader asks the node again, so that no untracked data is left behind.
 */
export class HostVolumes {
  readonly #ports: HostVolumesPorts;
  /** The ids of the volumes on which this server is working. */
  readonly #busy = new Set<string>();
  #lastReservation: Promise<unknown> = Promise.resolve();
  #timer: TimerHandle;

  constructor(ports: HostVolumesPorts) {
    this.#ports = ports;
    this.#timer = this.#resumeLater();
  }

  close(): void {
    this.#timer.cancel();
  }

  /** Makes a new volume, or changes the one whose id is given. */
  async put(sent: HostVolume, origin: Origin, caller: Caller): Promise<Result<Made>> {
    const { store, clock, random } = this.#ports;
    const admitted = admitVolume(store(), sent, origin);
    if (!admitted.ok) return admitted;
    const volume = { ...admitted.value, modifyTimeMs: clock.nowMs() };
    const pool = store().nodes.get(volume.nodeId)?.nodePool ?? volume.nodePool;
    if (pool !== "" && !caller.permissions.mayRunIn(pool))
      return {
        ok: false,
        failure: lacking(caller, `the node pool ${JSON.stringify(pool)}, which a node_pool rule denies`),
      };
    if (volume.id !== "") return this.#alone(volume.id, () => this.#change(volume));
    const id = uuidFrom(random);
    return this.#alone(id, async () => {
      // Each placement must see the earlier ones, or simultaneous requests would all choose the same node.
      const reservation = this.#lastReservation.then(() =>
        this.#reserve({ ...volume, id, createTimeMs: volume.modifyTimeMs }, caller),
      );
      this.#lastReservation = Promise.allSettled([reservation]);
      const reserved = await reservation;
      return reserved.ok ? this.#finishCreation(reserved.value) : reserved;
    });
  }

  /** Deletes a volume. With `isForced`, the region forgets it even if its node does not delete the data. */
  async delete(namespace: string, id: string, isForced: boolean): Promise<Result<Written>> {
    const { store, propose, isConnected } = this.#ports;
    const volume = store().volumes.get(namespace, id);
    if (!volume) return unknownVolume(id);
    if (!isForced && !isConnected(volume.nodeId))
      return notConnected(volume, "start its agent; if the node is gone for good, -force forgets the volume");
    return this.#alone(id, async () => {
      const retired = await propose({ name: "volumeRetire", payload: { namespace, id } });
      return retired.ok ? this.#finishDeletion(volume, isForced) : retired;
    });
  }

  deleteClaim(namespace: string, id: string): Promise<Result<Written>> {
    return this.#ports.propose({ name: "volumeClaimDelete", payload: { namespace, id } });
  }

  async #alone<T>(id: string, work: () => Promise<Result<T>>): Promise<Result<T>> {
    const hint = "try again in a moment";
    if (this.#busy.has(id)) return err("conflict", `another request is changing volume ${id}`, { hint });
    if (this.#busy.size >= OPERATIONS_MAX)
      return err("too_many", `${OPERATIONS_MAX} volumes are already being changed`, { hint });
    this.#busy.add(id);
    return work().finally(() => this.#busy.delete(id));
  }

  async #reserve(wanted: HostVolume, { permissions }: Caller): Promise<Result<HostVolume>> {
    const { store, propose, isConnected } = this.#ports;
    const node = wanted.pluginId === "" ? undefined : placeVolume(store(), wanted, permissions);
    if (node?.ok === false) return node;
    const volume = node ? { ...wanted, nodeId: node.value.id, nodePool: node.value.nodePool } : wanted;
    if (!isConnected(volume.nodeId))
      return notConnected(volume, "start its agent, or choose another node with node_id");
    const written = await propose({ name: "volumeReserve", payload: { volume, evaluations: null } });
    return written.ok ? ok(volume) : written;
  }

  async #finishCreation(volume: HostVolume): Promise<Result<Made>> {
    const answer = await this.#ports.askNode({ ...volume, operation: "create" });
    if (answer.ok) return this.#confirm(volume, answer.value);
    if (answer.failure.code !== "invalid") return unconfirmed("creation", volume, answer.failure);
    await this.#remove(volume);
    return answer;
  }

  async #change(volume: HostVolume): Promise<Result<Made>> {
    const { store, propose, askNode } = this.#ports;
    const known = store().volumes.get(volume.namespace, volume.id) ?? volume;
    const isCharged = volumeSizeMib(volume) > volumeSizeMib(known) && store().quotas.of(volume.namespace) !== undefined;
    const charged = isCharged
      ? await propose({ name: "volumeGrow", payload: { volume, evaluations: null } })
      : undefined;
    if (charged?.ok === false) return charged;
    const answer = await askNode({ ...volume, operation: "create" });
    if (answer.ok) return this.#confirm(volume, answer.value);
    if (isCharged && answer.failure.code === "invalid") await this.#confirm(known, known);
    return answer;
  }

  async #finishDeletion(volume: HostVolume, isForced: boolean): Promise<Result<Written>> {
    const answer = await this.#ports.askNode({ ...volume, operation: "delete" });
    if (answer.ok || isForced) return this.#remove(volume);
    if (answer.failure.code !== "invalid") return unconfirmed("deletion", volume, answer.failure);
    await this.#confirm(volume, volume);
    return answer;
  }

  async #confirm(asked: HostVolume, answer: HostVolume): Promise<Result<Made>> {
    const volume = { ...asked, ...pick(answer, "hostPath", "capacityBytes") };
    const written = await proposeWith(this.#ports.propose, this.#systemEvaluations(volume), (evaluations) => ({
      name: "volumeConfirm",
      payload: { volume, evaluations },
    }));
    return written.ok ? ok({ volume, index: written.value.index }) : written;
  }

  /**
   * Creates evaluations for the system jobs that use a volume. They are needed because a system job just skips the
   * nodes that lack its volumes, and so has no blocked evaluation that a new volume could wake.
   */
  #systemEvaluations({ namespace, name, nodeId }: HostVolume): Evaluation[] {
    const { store, clock, random } = this.#ports;
    return store()
      .openSystemJobs()
      .filter((job) => job.namespace === namespace)
      .filter(({ taskGroups }) => taskGroups?.flatMap(hostVolumeRequests).some(({ source }) => source === name))
      .map((job) =>
        newEvaluation(
          job,
          "node-update",
          { id: uuidFrom(random), nowMs: clock.nowMs() },
          { nodeId, jobModifyIndex: job.jobModifyIndex },
        ),
      );
  }

  #remove({ namespace, id }: HostVolume): Promise<Result<Written>> {
    return this.#ports.propose({ name: "volumeRemove", payload: { namespace, id } });
  }

  #resumeLater(): TimerHandle {
    const { store, timers, isLeader } = this.#ports;
    return timers.after(RESUME_INTERVAL_MS, () => {
      if (isLeader()) for (const volume of store().volumes.unfinished()) void this.#resume(volume);
      this.#timer = this.#resumeLater();
    });
  }

  async #resume(volume: HostVolume): Promise<void> {
    const { id, name, nodeId, operation } = volume;
    if (this.#busy.has(id) || !this.#ports.isConnected(nodeId)) return;
    const finished = await this.#alone<Written>(id, () =>
      operation === "create" ? this.#finishCreation(volume) : this.#finishDeletion(volume, false),
    );
    if (!finished.ok)
      this.#ports.logger.log("warn", `cannot ${operation} volume ${name}: ${finished.failure.message}`, { id });
  }
}

function notConnected({ name, nodeId }: HostVolume, hint: string): Result<never> {
  return err("no_path", `node ${shortId(nodeId)} of volume ${JSON.stringify(name)} is not connected`, { hint });
}

function unconfirmed(what: string, { id, nodeId }: HostVolume, cause: Failure): Result<never> {
  return err("no_path", `node ${shortId(nodeId)} has not confirmed the ${what} of volume ${id}: ${cause.message}`, {
    hint: `the servers finish it when the node answers again; \`drover volume status ${shortId(id)}\` shows the state`,
  });
}
