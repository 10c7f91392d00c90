import { randomUUID } from "node:crypto";
import { type Clock, err, failure, FailureError, failureOf, type Logger, ok, type Result, toBase64 } from "#core/base";
import { type OutsideFacts, outsideFactsOf, persistForBackup, restoreFinishName } from "#core/fsm";
import type { RootKey } from "#core/model";
import type { Store } from "#core/store";
import type { Consensus, Written } from "#server/consensus";
import { isOutOfSpace } from "#server/log";
import { ARCHIVE_VERSION, type ArchiveMeta, inspectArchive, STATE_BYTES_MAX, writeArchive } from "./archive.ts";
import { type Pieces, ScratchFile } from "./scratch-file.ts";

/** The maximum number of snapshots that a server prepares or sends at the same time. */
const SAVES_MAX = 4;

/** The keys that a snapshot lacks, in Base64. */
export interface BackupKeys {
  /** The keys of the keystore, by their ids. */
  readonly WrappingKeys: Readonly<Record<string, string>>;
  /** The primary key is first. */
  readonly GossipKeys: readonly string[];
}

export interface BackupPorts {
  readonly consensus: Consensus;
  readonly region: string;
  /** The folder for temporary files. */
  readonly folder: string;
  readonly unwrap: (key: RootKey) => Promise<Result<unknown>>;
  readonly exportWrappingKey: (id: string) => Promise<Result<string>>;
  readonly gossipKeys: () => readonly Uint8Array[];
  readonly diskRefusal: () => Result<never> | undefined;
  /** Resolves in a later turn of the event loop. */
  readonly nextTurn: () => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Received {
  readonly meta: ArchiveMeta;
  readonly facts: OutsideFacts;
}

/** Saves the state of the region as an archive, and restores an uploaded archive through the log. */
export class Backups {
  readonly #ports: BackupPorts;
  #saves = 0;
  #isRestoring = false;

  constructor(ports: BackupPorts) {
    this.#ports = ports;
    const { consensus } = ports;
    // A new leader cancels an unfinished restore, whose uploaded parts would otherwise stay in the state.
    consensus.onLeadership(({ isEstablished }) => isEstablished && this.#cancel(consensus.store.restoration.uploadId));
  }

  /**
   * Writes the state of this server to an archive, which exists until `use` has finished. If the disk is full, the
   * archive is kept in memory. It is then refused to a caller that `needsDisk`, which could take the last room of the log.
   */
  async save<T>(use: (archive: ScratchFile) => Promise<Result<T>>, { needsDisk = false } = {}): Promise<Result<T>> {
    const refusal = this.#ports.diskRefusal();
    if (refusal && needsDisk) return refusal;
    if (this.#saves >= SAVES_MAX)
      return err("too_many", `this server is already saving ${SAVES_MAX} snapshots`, { hint: "try again later" });
    this.#saves++;
    return this.#explainingErrors(async () => {
      await using archive = await (refusal ? this.#write(ScratchFile.inMemory) : this.#writePreferringDisk(needsDisk));
      return await use(archive);
    }).finally(() => this.#saves--);
  }

  /**
   * Returns the keys that the current state needs. Wrapping keys that this server cannot read are left out, such as those
   * of a key service.
   */
  async keys(): Promise<BackupKeys> {
    const { consensus, exportWrappingKey, gossipKeys } = this.#ports;
    const wrappingKeys: Record<string, string> = {};
    for (const id of new Set(consensus.store.rootKeys.all.map(({ dataKey }) => dataKey.wrappingKeyId))) {
      const key = await exportWrappingKey(id);
      if (key.ok) wrappingKeys[id] = key.value;
    }
    return { WrappingKeys: wrappingKeys, GossipKeys: gossipKeys().map(toBase64) };
  }

  /** Replaces the state of the region. Nothing reaches the log before the whole archive has been verified. */
  async restore(upload: Pieces, isForced: boolean): Promise<Result<Written>> {
    if (this.#isRestoring)
      return err("conflict", "another restore is in progress", { hint: "wait until it has ended" });
    if (this.#ports.consensus.hasOlderServers)
      return err("conflict", "a server of the region runs an older version, which may be unable to read the snapshot", {
        hint: "finish the upgrade of all servers, or remove the old one",
      });
    this.#isRestoring = true;
    return this.#explainingErrors(async () => {
      await using state = await ScratchFile.create(this.#ports.folder);
      const received = this.#ports.diskRefusal() ?? (await this.#receive(upload, state, isForced));
      return received.ok ? await this.#replicate(state, received.value) : received;
    }).finally(() => (this.#isRestoring = false));
  }

  async #writePreferringDisk(needsDisk: boolean): Promise<ScratchFile> {
    try {
      return await this.#write(() => ScratchFile.create(this.#ports.folder));
    } catch (error) {
      if (needsDisk || !isOutOfSpace(error)) throw error;
      return this.#write(ScratchFile.inMemory);
    }
  }

  async #write(createFile: () => ScratchFile | Promise<ScratchFile>): Promise<ScratchFile> {
    const { consensus, region, clock, nextTurn } = this.#ports;
    await using state = await createFile();
    const [index, { term }, nowMs] = [consensus.store.lastIndex, consensus.status(), Math.floor(clock.nowMs())];
    using pieces = persistForBackup(consensus.store);
    for (const piece of pieces) {
      await state.append([piece]);
      await nextTurn();
    }
    const origin = { Index: index, Term: term, Region: region, Created: new Date(nowMs).toISOString() };
    const meta = { Version: ARCHIVE_VERSION, ID: `${term}-${index}-${nowMs}`, Size: state.bytes, ...origin };
    const archive = await createFile();
    try {
      await writeArchive(meta, state, archive);
      return archive;
    } catch (error) {
      await archive[Symbol.asyncDispose]();
      throw error;
    }
  }

  /**
   * Stores the whole upload and only then verifies it, because a client that is still sending may not see an error
   * response.
   */
  async #receive(upload: Pieces, state: ScratchFile, isForced: boolean): Promise<Result<Received>> {
    await using archive = await ScratchFile.create(this.#ports.folder);
    for await (const piece of piecesOf(upload)) {
      await archive.append([piece]);
      if (archive.bytes > STATE_BYTES_MAX) return err("too_large", `a snapshot has at most ${STATE_BYTES_MAX} bytes`);
    }
    const content = await inspectArchive(archive.read(), state);
    if (!content.ok) return content;
    const { meta, store } = content.value;
    const usable = isForced ? ok(undefined) : await this.#checkUsable(meta, store);
    return usable.ok ? ok({ meta, facts: outsideFactsOf(store) }) : usable;
  }

  async #checkUsable(meta: ArchiveMeta, store: Store): Promise<Result<void>> {
    const { consensus, region, unwrap } = this.#ports;
    if (meta.Region !== region)
      return err("bad_request", `the snapshot belongs to region "${meta.Region}", but this is region "${region}"`, {
        hint: "check the address of the agent; -force restores the snapshot anyway",
      });
    if (consensus.store.tableIndex("acl_token_bootstrap") > 0 && store.tableIndex("acl_token_bootstrap") === 0)
      return err(
        "bad_request",
        "the snapshot has no tokens, so any caller could bootstrap access control after the restore",
        {
          hint: "restore it with -force while only you can reach the API, and then run `drover acl bootstrap`",
        },
      );
    for (const key of store.rootKeys.all) {
      const unwrapped = await unwrap(key);
      if (unwrapped.ok) continue;
      const { code, message, hint = "check the key service" } = unwrapped.failure;
      const remedy = code === "corrupt" ? "snapshots contain no wrapping keys, so copy that file from a backup" : hint;
      return err("bad_request", message, {
        hint: `${remedy}; -force restores the snapshot anyway, but its variables stay unreadable without the key`,
      });
    }
    return ok(undefined);
  }

  async #replicate(state: ScratchFile, { meta, facts }: Received): Promise<Result<Written>> {
    const { consensus, diskRefusal, logger } = this.#ports;
    const uploadId = randomUUID();
    let position = 0;
    try {
      for await (const data of state.read()) {
        const payload = { uploadId, position: position++, data };
        const written = diskRefusal() ?? (await consensus.propose({ name: "restorePart", payload }));
        if (!written.ok)
          return err(written.failure.code, written.failure.message, { hint: "the state is unchanged; try again" });
      }
      const name = consensus.hasOlderServers ? "restoreFinish" : restoreFinishName(consensus.store, facts);
      const finished = await consensus.finishRestore({ name, payload: { uploadId } });
      if (finished.ok) logger.log("info", "a snapshot was restored", { id: meta.ID, created: meta.Created });
      return finished;
    } finally {
      this.#cancel(uploadId);
    }
  }

  #cancel(uploadId: string): void {
    const { consensus } = this.#ports;
    if (uploadId !== "" && consensus.store.restoration.uploadId === uploadId)
      void consensus.propose({ name: "restoreCancel", payload: { uploadId } });
  }

  async #explainingErrors<T>(work: () => Promise<Result<T>>): Promise<Result<T>> {
    const { folder } = this.#ports;
    try {
      return await work();
    } catch (error) {
      if (error instanceof FailureError) return { ok: false, failure: error.failure };
      return err("io", `a temporary copy in ${folder} cannot be completed: ${failureOf(error).message}`, {
        hint: "make sure that this disk has room for twice the size of the state",
      });
    }
  }
}

/** Turns the errors of an upload into failures, so that they are not mistaken for errors of the disk. */
async function* piecesOf(upload: Pieces): AsyncGenerator<Uint8Array> {
  try {
    yield* upload;
  } catch (error) {
    const hint = "the state is unchanged; check the connection to the server, and try again";
    throw new FailureError(failure("bad_request", `the upload is incomplete: ${failureOf(error).message}`, { hint }));
  }
}
