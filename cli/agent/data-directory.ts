import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { err, failureOf, ok, type Random, type Result, uuidFrom } from "#core/base";
import { readSegmentHeaders } from "#core/log";
import { syncFolder } from "#client/state";
import { isOutOfSpace, RealDisk } from "#server/log";
import { lockDataDirectory, takeNumberedLock } from "./data-lock.ts";

const LAYOUT_VERSION = 1;
const VERSION_FILE = "version";

/** The names of the temporary folders of `-dev` agents begin with this. */
export const DEV_PREFIX = "drover-dev-";

/** The folders in which an agent keeps its state. */
export interface DataDirectory {
  readonly root: string;
  readonly raft: string;
  readonly snapshots: string;
  readonly keystore: string;
  /** This is a file. */
  readonly gossipKeys: string;
  readonly clientState: string;
  readonly allocations: string;
}

/** Identifies this server for as long as its data directory exists. */
export interface ServerIdentity {
  readonly clusterId: string;
  readonly serverId: string;
  /** The number of times that this server has started. */
  readonly incarnation: number;
}

export function devDirectory(): string {
  return mkdtempSync(join(tmpdir(), DEV_PREFIX));
}

/**
 * Locks the data directory and creates its folders. A directory that Nomad or a newer version of Drover has written is
 * refused.
 */
export function openDataDirectory(
  root: string,
  overrides: { readonly state?: string | undefined; readonly alloc?: string | undefined },
  { isTemporary = false } = {},
): Result<DataDirectory> {
  try {
    makeFolder(root, 0o711);
    const owner = statSync(join(root, VERSION_FILE), { throwIfNoEntry: false })?.uid ?? ownUid();
    if (owner !== ownUid()) return refuseOwner(root, owner);
    const clientState = overrides.state ?? join(root, "client");
    const foreign = foreignState(root, clientState);
    if (foreign !== undefined) return refuseForeign(foreign);
    // No other container knows a new temporary folder, so the start need not wait for the kernel's lock.
    const locked = isTemporary ? takeNumberedLock(root) : lockDataDirectory(root);
    if (!locked.ok) return locked;
    const version = readVersion(join(root, VERSION_FILE));
    if (version > LAYOUT_VERSION) {
      return err(
        "invalid",
        `${root} was written by a newer version (layout ${version}; this one reads ${LAYOUT_VERSION})`,
        { hint: "start the newer version" },
      );
    }
    const directory = {
      root,
      raft: join(root, "server", "raft"),
      snapshots: join(root, "server", "snapshots"),
      keystore: join(root, "server", "keystore"),
      gossipKeys: join(root, "server", "serf.keyring"),
      clientState,
      allocations: overrides.alloc ?? join(root, "alloc"),
    };
    for (const folder of [directory.raft, directory.snapshots, directory.clientState]) makeFolder(folder, 0o700);
    if (overrides.alloc !== undefined) makeFolder(overrides.alloc, 0o711);
    // An unchanged version is not written again, so that a client can take over its tasks while the disk is full.
    if (version !== LAYOUT_VERSION) writeWhole(join(root, VERSION_FILE), `${LAYOUT_VERSION}\n`);
    return ok(directory);
  } catch (error) {
    const hint = isOutOfSpace(error) ? roomHint(root) : "make sure that the agent may write there";
    return err("io", `data directory ${root}: ${failureOf(error).message}`, { hint });
  }
}

/**
 * Creates a folder and its parents. The recursive mode of `mkdirSync` loops forever if the file system answers ENOENT
 * although the parent exists, as `/proc` does.
 */
function makeFolder(path: string, mode: number): void {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) return;
  makeFolder(dirname(path), mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    // Another agent may have created the folder in the meantime.
    if ((error as NodeJS.ErrnoException).code !== "EEXIST" || !statSync(path).isDirectory()) throw error;
  }
}

export function ownUid(): number {
  return process.geteuid?.() ?? 0;
}

/** A client starts the plugins in its data directory, so the owner of that folder could act with the client's rights. */
export function checkClientOwner(root: string): Result<void> {
  const owner = existsSync(root) ? statSync(root).uid : 0;
  if (ownUid() !== 0 || owner === 0) return ok(undefined);
  return err("denied", `data directory ${root} belongs to another user (${owner}), who could run programs as root`, {
    field: "data_dir",
    hint: `give the client a new data_dir, or run \`chown root:root ${root}\` if you trust its content`,
  });
}

/** Refuses the data of another user, because that user's next agent could not read the files that this one creates. */
function refuseOwner(root: string, owner: number): Result<never> {
  return err("denied", `data directory ${root} belongs to another user (${owner})`, {
    field: "data_dir",
    hint: `run this as that user, or take ownership of the files: chown -R ${ownUid()} ${root}`,
  });
}

/**
 * Finds a file of Nomad's state, to which an old configuration still points. A directory that Drover has used before is
 * not searched, because its agent must be able to take over its tasks.
 */
function foreignState(root: string, clientState: string): string | undefined {
  if (existsSync(join(root, VERSION_FILE))) return undefined;
  const server = join(root, "server");
  return [join(server, "raft", "raft.db"), join(server, "node-id"), join(clientState, "state.db")].find(existsSync);
}

/** Without this refusal, the agent would start with no jobs, and mix its files with those of Nomad. */
function refuseForeign(path: string): Result<never> {
  return err("invalid", `${path} belongs to the state of a Nomad agent, which Drover cannot read`, {
    hint: "give Drover its own data_dir (and client.state_dir, if that is set), stop the jobs in Nomad, and run their files again",
  });
}

/** The hint for an agent that cannot start because its disk is full. */
export function roomHint(root: string): string {
  return `free some space on the disk of ${root}, then start the agent again`;
}

function readVersion(path: string): number {
  return existsSync(path) ? Number.parseInt(readFileSync(path, "utf8"), 10) : 0;
}

/** Reads the identity of this server, which the first start creates, and counts this start as a new incarnation. */
export function serverIdentity(directory: DataDirectory, random: Random): Result<ServerIdentity> {
  const path = join(directory.root, "server", "identity.json");
  try {
    const known = existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as ServerIdentity) : undefined;
    const hint = known ? undefined : restorationHint(directory);
    if (hint) return err("corrupt", `${path} is missing, but the server already has a log`, { hint });
    const identity = {
      clusterId: known?.clusterId ?? uuidFrom(random),
      serverId: known?.serverId ?? uuidFrom(random),
      incarnation: (known?.incarnation ?? 0) + 1,
    };
    writeIdentity(path, JSON.stringify(identity));
    return ok(identity);
  } catch (error) {
    if (isOutOfSpace(error))
      return err("io", `${path}: ${failureOf(error).message}`, { hint: roomHint(directory.root) });
    return err("corrupt", `${path}: ${failureOf(error).message}`, {
      hint:
        restorationHint(directory) ??
        "this file contains the identity of the server; restore it, or start with an empty data_dir",
    });
  }
}

/**
 * Says how to restore the identity that the log names, if there is a readable log. The agent does not adopt that identity
 * itself, because the log may be a copy from a server that still runs.
 */
function restorationHint({ raft }: DataDirectory): string | undefined {
  const disk = new RealDisk(raft);
  try {
    const headers = readSegmentHeaders(disk, undefined);
    const owner = headers.ok ? headers.value.readable.at(-1)?.identity : undefined;
    return owner && `if ${raft} is the log of this server, write this line into the file: ${JSON.stringify(owner)}`;
  } catch {
    return undefined;
  } finally {
    disk.close();
  }
}

/**
 * A full disk has no room for a second file, so the existing one is then overwritten. It fits into one sector, which a
 * disk writes completely or not at all.
 */
function writeIdentity(path: string, json: string): void {
  try {
    writeWhole(path, `${json}\n`);
  } catch (error) {
    if (!isOutOfSpace(error) || !existsSync(path)) throw error;
    writeFileSync(path, `${json.padEnd(statSync(path).size - 1)}\n`, { flag: "r+", flush: true });
  }
}

function writeWhole(path: string, text: string): void {
  writeFileSync(`${path}.tmp`, text, { mode: 0o600, flush: true } as never);
  renameSync(`${path}.tmp`, path);
  syncFolder(dirname(path));
}
