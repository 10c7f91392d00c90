import { err, type Logger, type Result } from "#core/base";
import type { LoadChunkEffect, Message, RaftEvent, SaveChunkEffect, SnapshotDescription } from "#core/raft";
import type { Store } from "#core/store";
import type { SnapshotFolder } from "#server/snapshot";
import { restoreFile } from "./snapshot-format.ts";

export interface ReplicationPorts {
  readonly send: (message: Message) => void;
  readonly folder: Pick<SnapshotFolder, "read" | "readChunk" | "receiveChunk">;
  readonly replaceStore: (store: Store) => void;
  readonly logger: Logger;
}

/** Carries out the effects of Raft that occur only in a region with several servers. */
export class Replication {
  readonly #ports: ReplicationPorts;
  #lastProblem = "";

  constructor(ports: ReplicationPorts) {
    this.#ports = ports;
  }

  send(message: Message): void {
    this.#ports.send(message);
  }

  async loadChunk({ to, snapshotId, offset, length }: LoadChunkEffect): Promise<RaftEvent> {
    const data = await this.#ports.folder.readChunk(snapshotId, offset, length);
    return { type: "chunk-loaded", to, snapshotId, offset, data };
  }

  async saveChunk({ snapshot, offset, data, isLast }: SaveChunkEffect): Promise<RaftEvent> {
    const { folder, logger } = this.#ports;
    const snapshotId = snapshot.id;
    const saved = await folder.receiveChunk(snapshot, offset, data);
    if (saved.ok && isLast) return { type: "snapshot-received", snapshotId };
    if (saved.ok) return { type: "chunk-saved", snapshotId, nextOffset: offset + data.length };
    const { message, hint } = saved.failure;
    if (message !== this.#lastProblem) logger.log("error", message, { hint });
    this.#lastProblem = message;
    return { type: "chunk-saved", snapshotId, nextOffset: 0 };
  }

  restore({ id: file, index, term, bytes }: SnapshotDescription): Result<unknown> {
    const { folder, replaceStore, logger } = this.#ports;
    const restored = restoreFile(folder, { file, index, term });
    if (!restored.ok)
      return err("corrupt", `the leader's snapshot ${file} cannot be read: ${restored.failure.message}`, {
        hint: "if the leader runs a newer version, upgrade this server",
      });
    replaceStore(restored.value.store);
    logger.log("info", "a snapshot from the leader was installed", { index, bytes });
    return restored;
  }
}
