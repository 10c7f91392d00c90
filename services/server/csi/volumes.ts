import { err, type Failure, ok, pick, type Result, uuidFrom } from "#core/base";
import { unknownCsiVolume } from "#core/fsm";
import { type CSIVolume, csiVolumeRequests, type Evaluation, newEvaluation, StoredCsiVolume } from "#core/model";
import { empty } from "#core/schema";
import { csiPluginSummary, rowKey } from "#core/store";
import { proposeWith } from "#server/leader";
import { admitCsiVolume, type CsiOrigin } from "./admission.ts";
import { callController, findController } from "./controller.ts";
import type { Duties } from "./duties.ts";
import type { CsiPorts, Written } from "./ports.ts";
import type { VolumeSecrets } from "./secrets.ts";

/** Creates, registers, expands and deletes CSI volumes. */
export class CsiVolumes {
  readonly #ports: CsiPorts;
  readonly #secrets: VolumeSecrets;
  readonly #duties: Duties;

  constructor(ports: CsiPorts, secrets: VolumeSecrets, duties: Duties) {
    this.#ports = ports;
    this.#secrets = secrets;
    this.#duties = duties;
  }

  /** Adds a volume, or updates the one with the same id. A larger `capacity_min` expands it. */
  put(sent: CSIVolume, origin: CsiOrigin): Promise<Result<Written>> {
    return this.#withVolume(sent, async (known) => {
      const admitted = admitCsiVolume(this.#ports.store(), sent, known, origin);
      if (!admitted.ok) return admitted;
      return known || origin === "register" ? this.#register(admitted.value) : this.#create(admitted.value);
    });
  }

  /** Forgets a volume and keeps its data. With `isForced`, the claims of ended allocations are forgotten too. */
  deregister(namespace: string, id: string, isForced: boolean): Promise<Result<Written>> {
    return this.#ports.propose({ name: "csiVolumeRemove", payload: { namespace, id, isForced } });
  }

  /** Destroys a volume with its data. */
  delete(namespace: string, id: string, secrets: CSIVolume["secrets"]): Promise<Result<Written>> {
    return this.#withVolume({ namespace, id }, async (known) => {
      if (!known) return unknownCsiVolume(id);
      if (known.operation === "create")
        return err("conflict", `volume ${id} is still being created`, {
          hint: "try again later, or forget it with `drover volume deregister`",
        });
      const controller = findController(this.#ports, known.pluginId, "delete");
      if (!controller.ok) return controller;
      // The secrets of the request are stored, because a new leader may have to repeat the call.
      const volume = { ...known, secrets: { ...known.secrets, ...secrets } };
      const retired = await this.#write({ ...volume, operation: "delete" });
      return retired.ok ? this.#finishDeletion({ ...volume, modifyIndex: retired.value.modifyIndex }, known) : retired;
    });
  }

  /** Makes sure that an interrupted creation or deletion is finished. */
  review(namespace: string, id: string): void {
    const isFinished = (): boolean => !this.#ports.store().csi.get(namespace, id)?.operation;
    if (isFinished()) return;
    this.#duties.add(rowKey(namespace, id), async () => {
      const finished = await this.#withVolume({ namespace, id }, async (volume): Promise<Result<unknown>> => {
        if (!volume?.operation) return ok(undefined);
        return volume.operation === "create" ? this.#finishCreation(volume) : this.#finishDeletion(volume, volume);
      });
      if (!finished.ok) this.#ports.logger.log("warn", finished.failure.message, { namespace, volume: id });
      return isFinished();
    });
  }

  /** Runs `work` with the stored volume and its secrets, after all earlier work on that volume. */
  #withVolume<T>(
    { namespace, id }: Pick<CSIVolume, "namespace" | "id">,
    work: (volume: CSIVolume | undefined) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    return this.#duties.inTurn(rowKey(namespace, id), async () => {
      const stored = this.#ports.store().csi.get(namespace, id);
      const opened = stored ? await this.#secrets.open(stored) : ok(undefined);
      return opened.ok ? work(opened.value) : opened;
    });
  }

  async #register(volume: CSIVolume): Promise<Result<Written>> {
    const hasController = csiPluginSummary(this.#ports.store(), volume.pluginId)?.controllerRequired === true;
    const checked = hasController
      ? await callController(this.#ports, { operation: "validate", volume })
      : ok(undefined);
    if (!checked.ok) return checked;
    if (volume.requestedCapacityMin <= volume.capacity) return this.#write(volume);
    const expanded = await callController(this.#ports, { operation: "expand", volume });
    if (!expanded.ok) return expanded;
    return this.#write({ ...volume, capacity: expanded.value.volume.capacity }, expanded.value.growsOnNodes);
  }

  async #create(volume: CSIVolume): Promise<Result<Written>> {
    const { store } = this.#ports;
    const controller = findController(this.#ports, volume.pluginId, "create");
    if (!controller.ok) return controller;
    const source = store().csi.withExternalId(volume.pluginId, volume.cloneId);
    if (source && source.namespace !== volume.namespace)
      return err("denied", "Permission denied", { hint: "clone_id names a volume of another namespace" });
    const reserved = await this.#write({ ...volume, operation: "create" });
    return reserved.ok ? this.#finishCreation({ ...volume, modifyIndex: reserved.value.modifyIndex }) : reserved;
  }

  async #finishCreation(volume: CSIVolume): Promise<Result<Written>> {
    const answer = await callController(this.#ports, { operation: "create", volume });
    const made = answer.ok
      ? await this.#write({
          ...volume,
          ...pick(answer.value.volume, "externalId", "capacity", "context", "topologies"),
          operation: "",
        })
      : answer;
    if (made.ok) return made;
    if (made.failure.code !== "invalid") return unconfirmed("creation", volume, made.failure);
    await this.deregister(volume.namespace, volume.id, false);
    return made;
  }

  /** If the controller refuses, the volume is stored as `before` again. */
  async #finishDeletion(volume: CSIVolume, before: CSIVolume): Promise<Result<Written>> {
    const answer = await callController(this.#ports, { operation: "delete", volume });
    if (answer.ok) return this.deregister(volume.namespace, volume.id, false);
    if (answer.failure.code !== "invalid") return unconfirmed("deletion", volume, answer.failure);
    await this.#write({ ...before, operation: "", modifyIndex: volume.modifyIndex });
    return answer;
  }

  async #write(clear: CSIVolume, growsOnNodes = false): Promise<Result<Written & { readonly modifyIndex: number }>> {
    const { store, propose } = this.#ports;
    const sealed = await this.#secrets.seal(clear);
    if (!sealed.ok) return sealed;
    const stored = (): StoredCsiVolume | undefined => store().csi.get(clear.namespace, clear.id);
    const { secrets: _, ...open } = clear;
    const volume = empty(StoredCsiVolume, {
      ...open,
      ...sealed.value,
      growsOnNodes: growsOnNodes || stored()?.growsOnNodes === true,
    });
    const written = await proposeWith(propose, this.#systemEvaluations(clear), (evaluations) => ({
      name: "csiVolumePut",
      payload: { volume, evaluations },
    }));
    return written.ok ? ok({ index: written.value.index, modifyIndex: stored()?.modifyIndex ?? 0 }) : written;
  }

  /** A system job skips the nodes that lack its volumes, and so has no blocked evaluation that a new volume could wake. */
  #systemEvaluations({ namespace, id, operation }: CSIVolume): Evaluation[] {
    const { store, clock, random } = this.#ports;
    return (operation === "" ? store().openSystemJobs() : [])
      .filter(
        (job) =>
          job.namespace === namespace && job.taskGroups?.flatMap(csiVolumeRequests).some(({ source }) => source === id),
      )
      .map((job) =>
        newEvaluation(
          job,
          "node-update",
          { id: uuidFrom(random), nowMs: clock.nowMs() },
          { jobModifyIndex: job.jobModifyIndex },
        ),
      );
  }
}

function unconfirmed(what: string, { id }: CSIVolume, cause: Failure): Result<never> {
  return err("no_path", `the controller has not confirmed the ${what} of volume ${id}: ${cause.message}`, {
    hint: "the servers keep trying; `drover volume status` shows the state, and `drover volume deregister` gives up",
  });
}
