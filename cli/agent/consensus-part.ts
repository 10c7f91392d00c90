import { err, FailureError, failureOf, ok, orThrow, type Result } from "#core/base";
import { persist, StateMachine } from "#core/fsm";
import {
  bootstrap,
  configurationOf,
  defaultLimits,
  DISK_STALL_MS,
  type Message,
  Raft,
  type RecoveredState,
  timingOf,
} from "#core/raft";
import type { Store } from "#core/store";
import { type Consensus, Replication, restoreNewest } from "#server/consensus";
import {
  bootstrapBatch,
  DEV_SEGMENT_BYTES,
  isNewLog,
  isOutOfSpace,
  type LogHandle,
  openLog,
  type PersistBatch,
  recoveredState,
  SEGMENT_BYTES,
} from "#server/log";
import type { ClusterFile } from "#server/membership";
import { SnapshotFolder } from "#server/snapshot";
import { MeasuredConsensus } from "#server/telemetry";
import { clusterSettings } from "./cluster-settings.ts";
import { type DataDirectory, roomHint, type ServerIdentity } from "./data-directory.ts";
import { DiskRoom } from "./disk-room.ts";
import { type Machine, slices } from "./machine.ts";
import type { AgentOptions } from "./options.ts";
import { withoutPretenuring } from "./pretenuring.ts";
import { applyPeersFile, checkRepairable, replacementHint } from "./raft-recovery.ts";

const SNAPSHOT_THRESHOLD = 8192;
const SNAPSHOT_INTERVAL_MS = 120_000;
const SEGMENT_MIB_MAX = 1024;

export interface ConsensusPart {
  readonly consensus: Consensus;
  readonly log: LogHandle;
  readonly disk: DiskRoom;
}

interface Setup {
  readonly options: AgentOptions;
  readonly directory: DataDirectory;
  readonly identity: ServerIdentity;
  readonly file: ClusterFile;
  /** The advertised RPC address. */
  readonly address: string;
  readonly send: (message: Message) => void;
}

/** Restores the state from the snapshots and the log. */
export async function openConsensus(setup: Setup, machine: Machine): Promise<Result<ConsensusPart>> {
  try {
    return ok(await recover(setup, machine));
  } catch (error) {
    if (!(error instanceof FailureError)) throw error;
    const failure = failureOf(error);
    const { code, message, cause } = failure;
    if (isOutOfSpace(cause)) return err(code, message, { hint: roomHint(setup.directory.root) });
    if (code === "corrupt" && hasPeers(setup)) return err(code, message, { hint: replacementHint(setup.directory) });
    return { ok: false, failure };
  }
}

async function recover(setup: Setup, machine: Machine): Promise<ConsensusPart> {
  const { options, directory, identity, address } = setup;
  const { logger, random } = machine;
  const snapshots = new SnapshotFolder(directory.snapshots, machine.clock);
  const { store, snapshot } = withoutPretenuring(() => restoreNewest(snapshots, logger));
  const disk = new DiskRoom(directory.root, logger);
  // This callback is set later: the log reports to consensus, but consensus is created from the entries of the log.
  let durable: Consensus["durable"] | undefined;
  const opened = await openLog({
    folder: directory.raft,
    identity,
    segmentBytes: orThrow(segmentBytesOf(options)),
    snapshotIndex: snapshot?.index ?? 0,
    isOnlyServer: !hasPeers(setup),
    listener: {
      durable: (epoch, index, term) => durable?.(epoch, index, term),
      fatal: machine.stop,
      lowSpace: (isLow) => disk.noteLow(isLow),
    },
  }).then(orThrow);
  const { log, recovery } = opened;
  for (const finding of recovery.findings)
    logger.log("warn", "the recovery of the Raft log found a problem", { finding });
  const write = (batch: PersistBatch): Promise<unknown> =>
    new Promise((resolve) => {
      durable = resolve;
      log.append(batch);
    });
  try {
    let recovered = orThrow(
      await applyPeersFile(recoveredState(opened, snapshot), { ...setup, write, logger, random }),
    );
    orThrow(checkRepairable(recovered, directory, logger));
    const isRestored = snapshot?.configuration.members.length === 0 && recovered.entries.length === 0;
    if ((isRestored || (snapshot === undefined && isNewLog(opened))) && foundsAlone(setup)) {
      recovered = bootstrap(configurationOf([{ id: identity.serverId, address, suffrage: "voter" }]), snapshot);
      await write(bootstrapBatch(recovered));
    }
    const consensus = consensusOf(setup, machine, { recovered, store, snapshots, log });
    durable = (epoch, index, term) => consensus.durable(epoch, index, term);
    explainResignations(consensus, directory, machine);
    return { consensus, log, disk };
  } catch (error) {
    await log.close();
    throw error;
  }
}

/** A disk that hangs reports no error, so nothing else would say why the region has changed its leader. */
function explainResignations(consensus: Consensus, { root }: DataDirectory, { logger }: Machine): void {
  let wasLeader = false;
  consensus.onLeadership(({ isLeader }) => {
    if (wasLeader && !isLeader && consensus.writeWaitMs > DISK_STALL_MS)
      logger.log("warn", "this server no longer leads, and its Raft log is waiting for the disk", {
        hint: `check whether the disk of ${root} hangs, or is frozen for a backup`,
      });
    wasLeader = isLeader;
  });
}

function segmentBytesOf({ settings, isDev }: AgentOptions): Result<number> {
  const sizeMib = settings.server?.raft_logstore?.wal?.segment_size_mb;
  if (!sizeMib) return ok(isDev ? DEV_SEGMENT_BYTES : SEGMENT_BYTES);
  if (sizeMib > 0 && sizeMib <= SEGMENT_MIB_MAX) return ok(sizeMib * 1024 * 1024);
  return err("invalid", `server.raft_logstore.wal.segment_size_mb must be between 1 and ${SEGMENT_MIB_MAX}`, {
    hint: "correct the number, or remove the key",
  });
}

function hasPeers({ file }: Setup): boolean {
  return file.record.clusterId !== undefined;
}

function foundsAlone(setup: Setup): boolean {
  return clusterSettings(setup.options.settings).foundsAlone && !hasPeers(setup);
}

interface Recovered {
  readonly recovered: RecoveredState;
  readonly store: Store;
  readonly snapshots: SnapshotFolder;
  readonly log: LogHandle;
}

function consensusOf(
  { options, identity, send }: Setup,
  machine: Machine,
  { recovered, store, snapshots, log }: Recovered,
): Consensus {
  const { server = {} } = options.settings;
  const logger = machine.logger.child("raft");
  const timing = timingOf(server.raft_multiplier ?? 1);
  const limits = { ...defaultLimits, trailingEntries: server.raft_trailing_logs ?? defaultLimits.trailingEntries };
  const loggedReasons = new Set<string>();
  const reportImpossible = (from: string, reason: string): void => {
    const hint = "check whether that server runs on a copied or damaged data directory";
    logger.log(loggedReasons.has(reason) ? "debug" : "error", `a message was dropped, because ${reason}`, {
      from,
      hint,
    });
    loggedReasons.add(reason);
  };
  const raft = new Raft(
    { id: identity.serverId, timing, random: machine.random, reportImpossible, ...limits },
    recovered,
  );
  const state = new StateMachine(store);
  const replication = new Replication({ send, folder: snapshots, replaceStore: (next) => state.replace(next), logger });
  const ports = { ...machine, logger, log, snapshots, replication, freeze: persist, afterInput: slices.add };
  const snapshotThreshold = server.raft_snapshot_threshold ?? SNAPSHOT_THRESHOLD;
  // An operator who sets only the threshold expects it to decide alone.
  const usualIntervalMs = server.raft_snapshot_threshold === undefined ? SNAPSHOT_INTERVAL_MS : 0;
  const snapshotIntervalMs = server.raft_snapshot_interval ?? usualIntervalMs;
  return new MeasuredConsensus(raft, state, ports, { snapshotThreshold, snapshotIntervalMs }, machine.telemetry);
}
