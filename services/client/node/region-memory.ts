import { join } from "node:path";
import { type Logger, ok, type Result, storageHint } from "#core/base";
import type { AllocationBatch, Lease, PresenceLink } from "#client/link";
import { readOrSetAside, writeChecked } from "#client/state";

const VERSIONS = { current: 1, oldest: 1 };

interface Stored {
  /** Empty until a server has sent it. */
  readonly regionId: string;
  /** The index of the region's latest restore, according to the last complete list of allocations. */
  readonly restoreIndex?: number | undefined;
  readonly forgotten: readonly string[];
  readonly isNodeUnknown?: boolean;
  readonly isAnswerMissing?: boolean;
}

/** Describes the state of the region at the time when it sent a complete list of allocations. */
type ListedState = Pick<AllocationBatch, "regionId" | "index" | "restoreIndex" | "nodeRemovalIndex">;

/**
 * Remembers the region of this node. It is used to distinguish allocations that the region has ended from those that it
 * has forgotten. If servers lose their state, they no longer list any allocations, and this must not end the tasks.
 */
export class RegionMemory {
  readonly #path: string;
  readonly #logger: Logger;
  readonly #forgotten: Set<string>;
  #regionId: string;
  #restoreIndex: number | undefined;
  /** True if the servers that answered last did not know this node. */
  #isNodeUnknown: boolean;
  /** True if a registration since the last list got no answer, which might have said that the node was unknown. */
  #isAnswerMissing: boolean;
  #isRegistering = false;
  /** True if the last attempt to write the file failed. The next list from the region leads to another attempt. */
  #isUnsaved = false;
  onChange: () => void = () => {};

  private constructor(path: string, logger: Logger, stored: Stored) {
    this.#path = path;
    this.#logger = logger;
    this.#regionId = stored.regionId;
    this.#restoreIndex = stored.restoreIndex;
    this.#forgotten = new Set(stored.forgotten);
    this.#isNodeUnknown = stored.isNodeUnknown ?? false;
    this.#isAnswerMissing = stored.isAnswerMissing ?? false;
  }

  static open(stateDirectory: string, logger: Logger): Result<RegionMemory> {
    const path = join(stateDirectory, "region.json");
    const read = readOrSetAside(path, VERSIONS, logger);
    if (!read.ok) return read;
    return ok(new RegionMemory(path, logger, (read.value as Stored | undefined) ?? { regionId: "", forgotten: [] }));
  }

  /** The number of allocations on this node that the region no longer knows. */
  get forgottenCount(): number {
    return this.#forgotten.size;
  }

  isForgotten(allocId: string): boolean {
    return this.#forgotten.has(allocId);
  }

  /**
   * Returns a link whose registrations are recorded on disk. Only the first registration can tell that the servers did
   * not know this node, and the agent may be killed before their list arrives.
   */
  observing(link: PresenceLink): PresenceLink {
    return {
      heartbeat: (heartbeat, signal) => link.heartbeat(heartbeat, signal),
      seekFasterServer: () => link.seekFasterServer?.(),
      register: async (node, signal) => {
        this.#isRegistering = true;
        if (!this.#isAnswerMissing) this.#save();
        const lease = await link.register(node, signal);
        this.#isRegistering = false;
        if (!lease.ok) this.#isAnswerMissing = true;
        else if (!signal.aborted) this.met(lease.value);
        return lease;
      },
    };
  }

  /** Records whether the servers knew this node when it registered. */
  met({ known }: Lease): void {
    if (known === false) this.#isNodeUnknown = true;
    this.#save();
  }

  /**
   * Compares the complete list from the region with the allocations on this node. Returns those that the region has
   * ended. If the region has lost its state, the allocations that it does not list were forgotten, and they continue to
   * run. The id of the region's state comes with the list, because the list can arrive before the answer to the
   * registration. `seenIndex` is the highest index that the allocations on this node contain.
   */
  ended(
    listed: ReadonlySet<string>,
    here: readonly string[],
    state: ListedState,
    seenIndex: number,
  ): readonly string[] {
    const { regionId, restoreIndex } = state;
    const unlisted = here.filter((id) => !listed.has(id) && !this.#forgotten.has(id));
    const found = [...this.#forgotten].filter((id) => listed.has(id));
    const lost = this.#hasLostState(listed, state, seenIndex) ? unlisted : [];
    const wasInDoubt = this.#isNodeUnknown || this.#isAnswerMissing;
    this.#isNodeUnknown = false;
    this.#isAnswerMissing = false;
    for (const id of found) this.#forgotten.delete(id);
    for (const id of lost) this.#forgotten.add(id);
    const isNewId = regionId !== "" && regionId !== this.#regionId;
    if (isNewId) this.#regionId = regionId;
    const isNewRestore = restoreIndex !== this.#restoreIndex;
    this.#restoreIndex = restoreIndex;
    if (isNewId || isNewRestore || wasInDoubt || this.#isUnsaved || found.length + lost.length > 0) this.#save();
    if (lost.length > 0) this.#logLoss();
    if (found.length + lost.length > 0) this.onChange();
    return lost.length > 0 ? [] : unlisted;
  }

  #hasLostState(listed: ReadonlySet<string>, state: ListedState, seenIndex: number): boolean {
    if (this.#regionId !== "" && state.regionId !== this.#regionId) return true;
    if (this.#isNodeUnknown) return !this.#mayHaveRemovedNode(state, seenIndex);
    // Without the answer, an empty list after a restore is the only sign that the snapshot did not contain this node.
    return this.#isAnswerMissing && listed.size === 0 && state.restoreIndex !== this.#restoreIndex;
  }

  /**
   * Whether a region that does not know this node may have removed it on purpose. That requires the same region ID and
   * restore index as this node saw last, and its removal after `seenIndex`. For servers that do not report removals,
   * the current index is compared instead. That is weaker evidence, because servers that run on an old copy of their
   * data soon pass `seenIndex` too. Returns false for servers that do not report a restore index.
   */
  #mayHaveRemovedNode({ regionId, index, restoreIndex, nodeRemovalIndex }: ListedState, seenIndex: number): boolean {
    const isSameHistory = regionId === this.#regionId && restoreIndex === this.#restoreIndex;
    return isSameHistory && restoreIndex !== undefined && (nodeRemovalIndex ?? index) > seenIndex;
  }

  /** Call this when the files of an allocation have been removed. */
  removed(allocId: string): void {
    if (!this.#forgotten.delete(allocId)) return;
    this.#save();
    this.onChange();
  }

  #save(): void {
    const stored: Stored = {
      regionId: this.#regionId,
      restoreIndex: this.#restoreIndex,
      forgotten: [...this.#forgotten],
      isNodeUnknown: this.#isNodeUnknown,
      isAnswerMissing: this.#isAnswerMissing || this.#isRegistering,
    };
    const written = writeChecked(this.#path, VERSIONS.current, stored);
    if (!written.ok && !this.#isUnsaved)
      this.#logger.log("error", `the state of the region cannot be written: ${written.failure.message}`, {
        hint: `${storageHint(written.failure.message)}; until then, a restart of this agent may end tasks that the region has forgotten`,
      });
    this.#isUnsaved = !written.ok;
  }

  #logLoss(): void {
    this.#logger.log(
      "error",
      `the region does not know ${allocations(this.#forgotten.size)} of this node: its servers have lost their state, or have gone back to an older one. Their tasks keep running, and their files are kept`,
      {
        hint: "restore the data directory of the servers; or stop this agent, end the old tasks with `drover agent stop-tasks`, and register the jobs again",
      },
    );
  }
}

/** The text in the node's status while there are forgotten allocations. It is empty if there are none. */
export function forgottenStatus(count: number): string {
  if (count === 0) return "";
  return `The region has forgotten ${allocations(count)} of this node; their tasks keep running. The agent's log says what to do.`;
}

function allocations(count: number): string {
  return count === 1 ? "1 allocation" : `${count} allocations`;
}
