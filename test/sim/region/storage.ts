import { crc32c, err, ok, type Result, uuidFrom } from "#core/base";
import type { PersistEffect } from "#core/raft";
import type { ClusterFile } from "#server/membership";
import type { SnapshotContent, SnapshotFile, SnapshotName } from "#server/snapshot";
import { DiskFault } from "../disk.ts";
import type { NodeLog } from "../raft/node-log.ts";
import type { Agent, Host } from "./host.ts";

const SNAPSHOTS_KEPT = 2;

type Position = Pick<SnapshotName, "index" | "term">;

interface StoredSnapshot extends SnapshotName, SnapshotFile {
  readonly content: Uint8Array;
  readonly isOwn: boolean;
}

/** The data directory of a server. It outlives the server's processes. */
export class Storage {
  readonly serverId: string;
  readonly log: NodeLog;
  record: ClusterFile["record"] = {};
  /** The snapshots, newest first. */
  snapshots: StoredSnapshot[] = [];
  incarnation = 0;
  slowUntilMs = 0;
  isFull = false;
  readonly #host: Host;

  constructor(host: Host, log: NodeLog) {
    this.#host = host;
    this.serverId = uuidFrom(host.random);
    this.log = log;
  }

  update(changes: ClusterFile["record"]): void {
    this.record = { ...this.record, ...changes };
  }

  remember(changes: ClusterFile["record"]): void {
    this.update(changes);
  }

  delayMs(): number {
    const { world, random } = this.#host;
    return (this.slowUntilMs > world.nowMs ? 300 : 3) * (0.2 + random.fraction());
  }

  /** Damages the newest snapshot, provided that the older one and the log can stand in for it. */
  damageSnapshot(): boolean {
    const [newest] = this.snapshots;
    if (!newest?.isOwn || !this.snapshots.every(isIntact)) return false;
    const at = this.#host.random.below(newest.bytes);
    newest.content[at] = (newest.content[at] as number) ^ 1;
    return true;
  }
}

interface LogListener {
  readonly durable: (last: PersistEffect) => void;
  readonly failed: () => void;
}

/** Writes log entries in groups, as the real log's worker thread does. */
export class LogThread {
  readonly #storage: Storage;
  readonly #agent: Agent;
  readonly #listener: LogListener;
  #waiting: PersistEffect[] = [];
  #releaseBefore = 0;
  #isBusy = false;

  constructor(storage: Storage, agent: Agent, listener: LogListener) {
    this.#storage = storage;
    this.#agent = agent;
    this.#listener = listener;
  }

  append(effect: PersistEffect): void {
    this.#waiting.push(effect);
    this.#wake();
  }

  release(before: number): void {
    this.#releaseBefore = before;
    this.#wake();
  }

  #wake(): void {
    if (!this.#isBusy) this.#later(0, () => this.#write());
    this.#isBusy = true;
  }

  #write(): void {
    const { log } = this.#storage;
    const last = this.#waiting.at(-1);
    if (!last) return this.#rest();
    log.begin(this.#waiting.splice(0));
    this.#later(this.#storage.delayMs(), () => {
      log.finish();
      this.#listener.durable(last);
      this.#write();
    });
  }

  #rest(): void {
    if (this.#releaseBefore > 0) this.#storage.log.release(this.#releaseBefore);
    this.#releaseBefore = 0;
    this.#isBusy = false;
    this.#storage.log.idle();
  }

  #later(delayMs: number, work: () => void): void {
    this.#agent.later(delayMs, () => {
      try {
        work();
      } catch (error) {
        if (!(error instanceof DiskFault)) throw error;
        this.#listener.failed();
      }
    });
  }
}

/** A simulated snapshot folder. As in the real one, a file appears atomically, and the newest two files are kept. */
export class SnapshotFiles {
  readonly #storage: Storage;
  readonly #agent: Agent;
  #incoming: Uint8Array[] = [];

  constructor(storage: Storage, agent: Agent) {
    this.#storage = storage;
    this.#agent = agent;
  }

  list(): SnapshotName[] {
    return this.#storage.snapshots;
  }

  read({ file }: SnapshotName): Result<SnapshotContent> {
    const found = this.#find(file);
    if (!found) return err("io", `snapshot ${file} does not exist`);
    return isIntact(found) ? ok({ ...found, pieces: [found.content.slice()] }) : err("corrupt", `${file} is damaged`);
  }

  /**
   * Writes a snapshot with pauses between its pieces. The pauses test that entries applied in the meantime stay out of
   * the snapshot.
   */
  async write(position: Position, pieces: Iterable<Uint8Array>): Promise<Result<SnapshotFile>> {
    const written: Uint8Array[] = [];
    for (const piece of pieces) if (written.push(piece) % 4 === 1) await this.#wait(8);
    if (this.#storage.isFull) return err("io", "the disk has no room for a snapshot");
    return ok(await this.#publish(fileOf(position, written, true)));
  }

  async readChunk(file: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    await this.#wait(1);
    return this.#find(file)?.content.slice(offset, offset + length);
  }

  async receiveChunk(
    snapshot: Position & Omit<SnapshotFile, "file">,
    offset: number,
    data: Uint8Array,
  ): Promise<Result<void>> {
    await this.#wait(1);
    if (this.#storage.isFull) return err("io", "the disk has no room for a snapshot");
    this.#incoming = offset === 0 ? [data] : [...this.#incoming, data];
    if (offset + data.length < snapshot.bytes) return ok(undefined);
    const received = fileOf(snapshot, this.#incoming, false);
    if (received.hash !== snapshot.hash) return err("corrupt", "the leader's snapshot does not match its checksum");
    await this.#publish(received);
    return ok(undefined);
  }

  async #publish(snapshot: StoredSnapshot): Promise<SnapshotFile> {
    const all = [snapshot, ...this.#storage.snapshots.filter(({ file }) => file !== snapshot.file)];
    this.#storage.snapshots = all.sort((left, right) => right.index - left.index).slice(0, SNAPSHOTS_KEPT);
    await this.#wait(1);
    return snapshot;
  }

  #find(file: string): StoredSnapshot | undefined {
    return this.#storage.snapshots.find((each) => each.file === file);
  }

  #wait(operations: number): Promise<void> {
    return new Promise((resolve) => this.#agent.later(operations * this.#storage.delayMs(), resolve));
  }
}

function fileOf({ index, term }: Position, pieces: readonly Uint8Array[], isOwn: boolean): StoredSnapshot {
  const content = new Uint8Array(Buffer.concat(pieces));
  return {
    index,
    term,
    file: `${term}-${index}`,
    bytes: content.length,
    hash: String(crc32c(content)),
    content,
    isOwn,
  };
}

function isIntact({ content, hash }: StoredSnapshot): boolean {
  return String(crc32c(content)) === hash;
}
