import { existsSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { err, failureOf, type Logger, ok, type Random, type Result } from "#core/base";
import { MUST_REACH_NEVER } from "#core/log";
import { parsePeersFile, recoveredClusterId, recoveryEntry } from "#core/membership";
import type { RecoveredState } from "#core/raft";
import { bootstrapBatch, type PersistBatch } from "#server/log";
import type { ClusterFile } from "#server/membership";
import { type DataDirectory, type ServerIdentity, serverIdentity } from "./data-directory.ts";
import type { Machine } from "./machine.ts";

/**
 * Gives the server a new identity if its Raft log is gone. Such a server has forgotten its votes and acknowledgements,
 * so it must not keep its id.
 */
export function renewIfLogIsGone(
  directory: DataDirectory,
  identity: ServerIdentity,
  { clock, random, logger }: Machine,
): Result<ServerIdentity> {
  try {
    if (hasLog(directory)) return ok(identity);
    logger.log("warn", "the Raft log is gone, so this server joins its region again with a new id");
    renameSync(directory.snapshots, `${directory.snapshots}-replaced-${Math.floor(clock.nowMs())}`);
    rmSync(join(directory.root, "server", "identity.json"));
    return serverIdentity(directory, random);
  } catch (error) {
    return err("io", `data directory ${directory.root}: ${failureOf(error).message}`);
  }
}

/** Returns the path of the file that allows one start without a log, after the operator has accepted the loss of all of it. */
export function acceptedLossMark({ root }: DataDirectory): string {
  return join(root, "server", "loss-accepted");
}

/**
 * Keeps the only server of a region from starting empty after it has lost its log. An earlier start may also have failed
 * before it created the log, so only a wrapping key proves that there was a state. If there is a snapshot, the recovery
 * of the log reports the loss.
 */
export function checkLoneLog(
  directory: DataDirectory,
  identity: ServerIdentity,
  { logger }: Machine,
): Result<ServerIdentity> {
  const { root, raft, snapshots, keystore } = directory;
  try {
    const isAccepted = existsSync(acceptedLossMark(directory));
    if (isAccepted) rmSync(acceptedLossMark(directory));
    if (identity.incarnation === 1 || hasLog(directory) || hasFiles(snapshots)) return ok(identity);
    const message = `this server has been started before, but ${raft} contains no Raft log`;
    if (hasFiles(keystore) && !isAccepted)
      return err("corrupt", `${message}, so the state of its region is missing`, {
        hint: `put that folder back, or restore a backup; to start with an empty region, move ${join(root, "server")} away`,
      });
    logger.log("warn", `${message}, so it starts with an empty state`);
    return ok(identity);
  } catch (error) {
    return err("io", `data directory ${root}: ${failureOf(error).message}`);
  }
}

function hasLog({ raft }: DataDirectory): boolean {
  return readdirSync(raft).some((file) => /^\d+\.wal$|\.slots$/.test(file));
}

function hasFiles(folder: string): boolean {
  return existsSync(folder) && readdirSync(folder).length > 0;
}

export function replacementHint({ raft }: DataDirectory): string {
  return `if the other servers have a leader, move ${raft} away and start again, so that this server joins as a new one; otherwise see "After the quorum is lost" in docs/clusters.md`;
}

export function checkRepairable({ hardState }: RecoveredState, { raft }: DataDirectory, logger: Logger): Result<void> {
  const { mustReach } = hardState;
  if (mustReach === MUST_REACH_NEVER)
    return err(
      "corrupt",
      `raft log in ${raft}: an unknown number of entries is lost, so this server cannot vote again`,
    );
  if (mustReach > 0)
    logger.log("warn", "the Raft log is damaged; this server does not vote until a leader has repaired it", {
      mustReach,
    });
  return ok(undefined);
}

interface RecoveryPorts {
  readonly directory: DataDirectory;
  readonly identity: ServerIdentity;
  readonly file: ClusterFile;
  readonly write: (batch: PersistBatch) => Promise<unknown>;
  readonly logger: Logger;
  readonly random: Random;
}

/** Forces the configuration in `peers.json`, if that file exists. Every step can be repeated after a crash. */
export async function applyPeersFile(found: RecoveredState, ports: RecoveryPorts): Promise<Result<RecoveredState>> {
  const { directory, identity, file, write, logger, random } = ports;
  const path = join(directory.raft, "peers.json");
  if (!existsSync(path)) return ok(found);
  const hint = "correct the file, or remove it to start without a recovery";
  const configuration = parsePeersFile(readFileSync(path, "utf8"), identity.serverId);
  if (!configuration.ok) return err("invalid", `${path}: ${configuration.failure.message}`, { hint });
  const { snapshot } = found;
  if (!snapshot && found.entries.length === 0) return err("invalid", `${path}: this server has no state`, { hint });
  const reset = snapshot && !continuesSnapshot(found) ? { index: snapshot.index, term: snapshot.term } : undefined;
  let state = reset ? { ...found, entries: [] } : found;
  file.update({
    clusterId: recoveredClusterId(file.record.clusterId ?? identity.clusterId, configuration.value, random),
  });
  const entry = recoveryEntry(state, configuration.value);
  if (entry) {
    const hardState = { term: Math.max(entry.term, found.hardState.term + 1), vote: undefined, mustReach: 0 };
    await write({ ...bootstrapBatch({ hardState, snapshot, entries: [entry] }), reset });
    state = { hardState, snapshot, entries: [...state.entries, entry] };
  }
  rmSync(path);
  logger.log("warn", "peers.json has replaced the Raft configuration", { servers: configuration.value.members.length });
  return ok(state);
}

function continuesSnapshot({ snapshot, entries }: RecoveredState): boolean {
  if (entries[0]?.index === (snapshot?.index ?? 0) + 1) return true;
  return entries.some(({ index, term }) => index === snapshot?.index && term === snapshot.term);
}
