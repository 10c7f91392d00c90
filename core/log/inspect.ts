import { err, ok, type Result } from "#core/base";
import type { RaftEntryKind } from "#core/raft";
import { chainOf, readSegmentHeaders } from "./chain.ts";
import { type Disk, type LogIdentity, segmentName } from "./disk.ts";
import type { StoredHardState } from "./hard-state.ts";
import { lossAdvice, lossOf } from "./loss.ts";
import { type Recovery, recoverLog } from "./recover.ts";
import { scanSegment } from "./scan.ts";
import { checksumSeed, type SegmentHeader } from "./segment.ts";

/** Selects the records to visit. Fields that are undefined exclude nothing. */
export interface InspectFilter {
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  readonly kind?: RaftEntryKind | undefined;
  readonly term?: number | undefined;
}

export type InspectedRecord =
  | {
      readonly type: "segment";
      readonly name: string;
      readonly bytes: number;
      readonly createdAtMs: number;
      readonly incarnation: number;
      readonly previousIndex: number;
      readonly isPartOfLog: boolean;
    }
  | {
      readonly type: "entry";
      readonly name: string;
      readonly offset: number;
      readonly index: number;
      readonly term: number;
      readonly kind: RaftEntryKind;
      readonly bytes: number;
      /** The time at which the entry's batch was written. */
      readonly timeMs: number;
      /**
       * The payload, which is valid only during the call. The caller must show it only if the user asked for payloads,
       * and never for entry types that contain secrets.
       */
      readonly data: Uint8Array;
    }
  | { readonly type: "hard-state"; readonly name: string; readonly state: StoredHardState }
  | { readonly type: "truncate"; readonly name: string; readonly after: number }
  | { readonly type: "reset"; readonly name: string; readonly index: number; readonly term: number };

export interface InspectSummary {
  readonly clusterId: string;
  readonly serverId: string;
  readonly recovery: Recovery;
  readonly mayVote: boolean;
  /** The reason for `mayVote`. */
  readonly why: string;
  /**
   * The exit code of `-verify`: 0 for a clean log, 2 for a torn write or damage that loses nothing, and 3 if entries
   * are lost.
   */
  readonly verdict: 0 | 2 | 3;
  /** The next thing to do, with the command if there is one. */
  readonly advice: string;
}

/**
 * Visits the records of a log in order and keeps only one batch in memory. It never writes, so it is safe while the
 * server runs.
 */
export function inspectLog(
  disk: Disk,
  filter: InspectFilter,
  visit: (record: InspectedRecord) => void,
): Result<undefined> {
  const files = readSegmentHeaders(disk, undefined);
  if (!files.ok) return files;
  if (files.value.readable.length === 0) return noSegment();
  const chain = chainOf(files.value);
  for (const header of files.value.readable) inspectSegment(disk, header, chain.includes(header), filter, visit);
  return ok(undefined);
}

function noSegment(): Result<never> {
  return err("not_found", "the folder contains no readable segment of a Raft log", {
    hint: "name the folder with the files that end in .wal",
  });
}

function inspectSegment(
  disk: Disk,
  header: SegmentHeader,
  isPartOfLog: boolean,
  filter: InspectFilter,
  visit: (record: InspectedRecord) => void,
): void {
  const name = segmentName(header.sequence);
  const bytes = disk.size(name) ?? 0;
  const { createdAtMs, identity, previous } = header;
  visit({
    type: "segment",
    name,
    bytes,
    createdAtMs,
    incarnation: identity.incarnation,
    previousIndex: previous.index,
    isPartOfLog,
  });
  let timeMs = createdAtMs;
  scanSegment((offset, length) => disk.read(name, offset, length), bytes, checksumSeed(identity, header.sequence), {
    batch: (atMs) => {
      timeMs = atMs;
    },
    entry: (index, term, kind, data, offset) => {
      if (isWanted(filter, index, term, kind))
        visit({ type: "entry", name, offset, index, term, kind, bytes: data.length, timeMs, data });
    },
    hardState: (state) => visit({ type: "hard-state", name, state }),
    truncate: (after) => visit({ type: "truncate", name, after }),
    reset: (index, term) => visit({ type: "reset", name, index, term }),
  });
}

function isWanted(filter: InspectFilter, index: number, term: number, kind: RaftEntryKind): boolean {
  if (filter.from !== undefined && index < filter.from) return false;
  if (filter.to !== undefined && index > filter.to) return false;
  if (filter.term !== undefined && term !== filter.term) return false;
  return filter.kind === undefined || kind === filter.kind;
}

const ignore = { begin: () => {}, entry: () => {}, truncateAfter: () => {} };

/**
 * Checks the log as the server would at startup. `folder` only appears in the advice. `known` is the identity that the
 * data directory records, which is needed if no segment has a readable header.
 */
export function verifyLog(
  disk: Disk,
  snapshotIndex: number,
  folder = "DATA_DIR",
  known?: Omit<LogIdentity, "incarnation">,
): Result<InspectSummary> {
  const files = readSegmentHeaders(disk, undefined);
  if (!files.ok) return files;
  const owner = files.value.readable.at(-1)?.identity ?? known;
  const recovered = recoverLog(disk, owner, snapshotIndex, ignore);
  if (!recovered.ok) return recovered;
  const recovery = recovered.value;
  const loss = lossOf(recovery, snapshotIndex);
  if (files.value.readable.length === 0 && recovery.findings.length === 0) return noSegment();
  const verdict = loss !== undefined ? 3 : recovery.findings.length > 0 ? 2 : 0;
  const { clusterId, serverId } = owner ?? { clusterId: "<unknown>", serverId: "<unknown>" };
  return ok({
    clusterId,
    serverId,
    recovery,
    mayVote: loss === undefined,
    why: loss?.message ?? "nothing that was acknowledged is missing",
    verdict,
    advice: loss === undefined ? harmlessAdvice(recovery) : lossAdvice(loss, folder),
  });
}

function harmlessAdvice({ findings }: Recovery): string {
  if (findings.length === 0) return "nothing to do";
  return findings.some((finding) => finding.type === "covered")
    ? "start the server: a snapshot contains the entries that cannot be read; check the disk, because it may damage more"
    : "start the server: the torn write was never confirmed and is cut off at the next start";
}
