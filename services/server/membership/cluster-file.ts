import { existsSync, readFileSync } from "node:fs";
import { crc32c, err, type Failure, failure, FailureError, failureOf, ok, type Result, storageHint } from "#core/base";
import type { Member } from "#core/gossip";
import type { Pledge } from "#core/membership";
import type { Configuration } from "#core/raft";
import { replaceFile } from "#server/keyring";

const FULL_DISK_CODES = new Set<string | undefined>(["ENOSPC", "EDQUOT"]);
/** The keys that a file may have if it comes from a release that wrote no checksum. */
const KEYS_BEFORE_CHECKSUM = new Set(["clusterId", "founders", "pledge", "gossipAddresses", "entryTypes"]);

interface ClusterRecord {
  /** The id is missing as long as this server has never shared its log with another one. */
  readonly clusterId?: string;
  /** The first configuration of the cluster, if this server is one of its founders. */
  readonly founders?: Configuration;
  readonly pledge?: Pledge | undefined;
  /** The gossip addresses of the other servers, which this one joins after a restart. */
  readonly gossipAddresses?: readonly string[];
  /** The servers of other regions. They are stored so that a restart does not forget those that are unreachable. */
  readonly wanMembers?: readonly Pick<Member, "name" | "address" | "tags">[];
  /** Maps the id of each server to the types of log entries that it knew when it last answered. */
  readonly entryTypes?: Readonly<Record<string, readonly number[]>>;
}

/** Stores what a server must remember about its cluster outside the log. */
export class ClusterFile {
  readonly #path: string;
  readonly #stop: (reason: Failure) => void;
  #record: ClusterRecord;
  #written: ClusterRecord;

  private constructor(path: string, record: ClusterRecord, stop: (reason: Failure) => void) {
    this.#path = path;
    this.#record = record;
    this.#written = record;
    this.#stop = stop;
  }

  static open(path: string, stop: (reason: Failure) => void): Result<ClusterFile> {
    try {
      const record = existsSync(path) ? parseRecord(readFileSync(path, "utf8")) : {};
      return ok(new ClusterFile(path, record, stop));
    } catch (error) {
      return err("corrupt", `${path}: ${failureOf(error).message}`, {
        hint: "restore the file, or empty the data_dir so that this server joins its region as a new one",
      });
    }
  }

  get record(): ClusterRecord {
    return this.#record;
  }

  /**
   * Stores the changes, and returns once they are durable. A failed write stops the server, because it could otherwise
   * forget a commitment to other servers, such as a pledge.
   */
  update(changes: ClusterRecord): void {
    const record = { ...this.#record, ...changes };
    if (JSON.stringify(record) === JSON.stringify(this.#record)) return;
    try {
      this.#write(record);
    } catch (error) {
      this.#fail(error);
    }
    this.#record = record;
  }

  /** Stores facts on a best-effort basis. While the disk is full, they stay in memory, and each call tries again. */
  remember(changes: Pick<ClusterRecord, "gossipAddresses" | "wanMembers" | "entryTypes">): void {
    this.#record = { ...this.#record, ...changes };
    if (JSON.stringify(this.#record) === JSON.stringify(this.#written)) return;
    try {
      this.#write(this.#record);
    } catch (error) {
      if (!FULL_DISK_CODES.has((error as NodeJS.ErrnoException).code)) this.#fail(error);
    }
  }

  #write(record: ClusterRecord): void {
    replaceFile(this.#path, JSON.stringify({ ...record, checksum: checksumOf(record) }));
    this.#written = record;
  }

  #fail(error: unknown): never {
    const reason = failure("io", `${this.#path}: ${failureOf(error).message}`, {
      hint: storageHint(failureOf(error).message, "check the disk of data_dir"),
    });
    this.#stop(reason);
    throw new FailureError(reason);
  }
}

/** Parses the file and verifies its checksum. With a corrupted cluster id, a server would run but ignore all others. */
function parseRecord(text: string): ClusterRecord {
  const { checksum, ...record } = JSON.parse(text) as ClusterRecord & { readonly checksum?: number };
  if (checksum === checksumOf(record)) return record;
  // Accept an old file without a checksum only if all its keys are known. Otherwise a newer file in which the key
  // "checksum" itself is damaged would pass as an old one.
  if (checksum === undefined && Object.keys(record).every((key) => KEYS_BEFORE_CHECKSUM.has(key))) return record;
  throw new FailureError(failure("corrupt", "the file does not match its checksum"));
}

function checksumOf(record: ClusterRecord): number {
  return crc32c(Buffer.from(JSON.stringify(record)));
}
