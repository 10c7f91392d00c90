import type { GroupVersion } from "#core/store";
import type { ProgressivePorts } from "./ports.ts";

type Ports = Pick<ProgressivePorts, "store" | "isConnected">;

/**
 * Finds the live allocations of the nodes that are ready but not connected. All deployments share one search, because
 * after a change of leader it may cover every allocation of the region.
 */
export class Absentees {
  readonly #ports: Ports;
  #found: ReadonlyMap<GroupVersion, readonly string[]> | undefined;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Returns the IDs of the allocations that run one of the selected versions of a group. */
  ids(selects: (version: GroupVersion) => boolean): string[] {
    this.#found ??= this.#search();
    return [...this.#found].flatMap(([version, ids]) => (selects(version) ? ids : []));
  }

  /** Makes the next call of `ids` search again. */
  forget(): void {
    this.#found = undefined;
  }

  #search(): Map<GroupVersion, string[]> {
    const { store, isConnected } = this.#ports;
    const { allocations, nodes } = store;
    const away = [...nodes.values()].filter(({ id, status }) => status === "ready" && !isConnected(id));
    const slots = away.flatMap(({ id }) => allocations.ofNode(nodes.slotOf(id)));
    const found = new Map<GroupVersion, string[]>();
    for (const slot of slots) {
      const version = allocations.versionAt(slot);
      if (!allocations.isLiveAt(slot) || !version.group.services?.some(({ connect }) => connect)) continue;
      const ids = found.get(version) ?? [];
      found.set(version, ids);
      ids.push(allocations.idAt(slot));
    }
    return found;
  }
}
