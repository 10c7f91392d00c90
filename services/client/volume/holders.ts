import { EventEmitter, once } from "node:events";
import { join } from "node:path";
import { err, failureOf, type Logger, ok, type Result } from "#core/base";
import { areRivalUses, type VolumeUse } from "#core/model";
import { readOrSetAside, writeChecked } from "#client/state";

const VERSIONS = { current: 1, oldest: 1 };

type Holding = readonly [allocId: string, uses: readonly VolumeUse[]];

/**
 * Tracks which allocations use which volumes of this node, and keeps that across restarts of the agent. The node must
 * enforce exclusive access itself, because the servers count a volume as free as soon as they tell its writer to stop.
 * Only the node knows when that writer has really exited.
 */
export class VolumeHolders {
  readonly #path: string;
  readonly #uses = new Map<string, readonly VolumeUse[]>();
  readonly #events = new EventEmitter().setMaxListeners(0);

  constructor(stateDirectory: string) {
    this.#path = join(stateDirectory, "volume-holders.json");
  }

  load(logger: Logger): Result<void> {
    const read = readOrSetAside(this.#path, VERSIONS, logger);
    if (!read.ok) return read;
    for (const [allocId, uses] of (read.value ?? []) as readonly Holding[]) this.#uses.set(allocId, uses);
    return ok(undefined);
  }

  /**
   * Releases the volumes of all allocations except `allocIds`. The state of the others was lost, so nothing else would
   * release their volumes.
   */
  keepOnly(allocIds: readonly string[]): void {
    const known = new Set(allocIds);
    for (const allocId of this.#uses.keys()) if (!known.has(allocId)) this.release(allocId);
  }

  has(allocId: string): boolean {
    return this.#uses.has(allocId);
  }

  /**
   * Notes the volumes that an allocation already uses, in case the file was damaged. A failure to write is ignored, because
   * the next agent does the same.
   */
  restore(allocId: string, uses: readonly VolumeUse[]): void {
    if (this.has(allocId)) return;
    this.#uses.set(allocId, uses);
    this.#save();
  }

  /** Returns the id of an allocation that uses the volume. */
  holderOf(name: string): string | undefined {
    return [...this.#uses].find(([, uses]) => uses.some((use) => use.name === name))?.[0];
  }

  /** Returns the id of another allocation that must end before this one may use its volumes. */
  rivalOf(allocId: string, wanted: readonly VolumeUse[]): string | undefined {
    // A group may request one volume under many names.
    const byName = new Map<string, VolumeUse[]>();
    for (const use of new Map(wanted.map((each) => [JSON.stringify(each), each])).values())
      byName.set(use.name, [...(byName.get(use.name) ?? []), use]);
    const isRival = (use: VolumeUse): boolean => (byName.get(use.name) ?? []).some((each) => areRivalUses(each, use));
    return [...this.#uses].find(([id, uses]) => id !== allocId && uses.some(isRival))?.[0];
  }

  /**
   * Waits until no other allocation has a conflicting use, and then takes all volumes at once. Fails if the signal
   * aborts first.
   */
  async acquire(allocId: string, uses: readonly VolumeUse[], signal: AbortSignal): Promise<Result<void>> {
    while (this.rivalOf(allocId, uses) !== undefined) {
      await once(this.#events, "released", { signal }).catch(() => undefined);
      if (signal.aborted) return err("cancelled", "the task was stopped while it waited for a volume");
    }
    this.#uses.set(allocId, uses);
    return this.#save();
  }

  /**
   * A failure to write is ignored, because a full disk must not prevent the cleanup that frees it. If the file still names
   * an allocation that has ended, the next agent releases its volumes again.
   */
  release(allocId: string): void {
    if (!this.#uses.delete(allocId)) return;
    this.#events.emit("released");
    this.#save();
  }

  #save(): Result<void> {
    try {
      return writeChecked(this.#path, VERSIONS.current, [...this.#uses]);
    } catch (cause) {
      return err("io", `cannot write ${this.#path}: ${failureOf(cause).message}`);
    }
  }
}
