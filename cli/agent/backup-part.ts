import { ok, type Result } from "#core/base";
import { Backups, BackupSchedule } from "#server/backup";
import { FileWrapper, type Keyring } from "#server/keyring";
import { scheduleOptions } from "./backup-settings.ts";
import type { ClusterPart } from "./cluster-part.ts";
import type { DataDirectory } from "./data-directory.ts";
import { type Machine, slices } from "./machine.ts";
import type { AgentOptions } from "./options.ts";

export function openBackups(
  { region }: AgentOptions,
  directory: DataDirectory,
  { consensus, disk, gossipKeys, keyring }: ClusterPart & { readonly keyring: Keyring },
  { clock, logger }: Machine,
): Backups {
  return new Backups({
    consensus,
    region,
    folder: directory.snapshots,
    unwrap: (key) => keyring.keys.material.unwrap(key),
    exportWrappingKey: (id) => new FileWrapper(directory.keystore).exportKey(id),
    gossipKeys: () => gossipKeys.keys,
    diskRefusal: () => disk.refusal,
    nextTurn: () => new Promise(slices.add),
    clock,
    logger: logger.child("snapshot"),
  });
}

export function openBackupSchedule(
  { settings }: AgentOptions,
  { consensus, membership, backups }: Pick<ClusterPart, "consensus" | "membership"> & { readonly backups: Backups },
  { clock, timers, logger }: Machine,
): Result<BackupSchedule | undefined> {
  const options = scheduleOptions(settings, process.env);
  if (!options.ok) return options;
  if (!options.value) return ok(undefined);
  const ports = { backups, clusterId: () => membership.clusterId, clock, timers, logger: logger.child("snapshot") };
  const schedule = new BackupSchedule(options.value, ports);
  consensus.onLeadership(({ isEstablished }) => schedule.lead(isEstablished));
  return ok(schedule);
}
