import { existsSync, renameSync } from "node:fs";
import { join } from "node:path";
import { isUuid, type Logger, ok, type Random, type Result, Secret, uuidFrom } from "#core/base";
import { readOrSetAside, writeDurably } from "#client/state";

const VERSIONS = { current: 1, oldest: 1 };
const FILE = "node.json";
const COPY = "node.copy.json";

/** The identity of this node. It stays the same as long as the state directory exists. */
export interface NodeIdentity {
  readonly id: string;
  readonly secretId: Secret;
  /** Metadata that was set through the API (`node meta apply`). A null value removes a configured key. */
  readonly dynamicMeta: Readonly<Record<string, string | null>>;
}

interface Stored {
  readonly id: string;
  readonly secretId: string;
  readonly dynamicMeta: Readonly<Record<string, string | null>>;
}

/**
 * Reads the identity of this machine's node. A new one is created at the first start, and if neither the file nor its
 * copy can be read.
 */
export function loadIdentity(stateDirectory: string, random: Random, logger: Logger): Result<NodeIdentity> {
  const path = join(stateDirectory, FILE);
  const isNew = !existsSync(path);
  // The copy replaces only a damaged file. Somebody who removes the file wants the machine to become a new node.
  for (const name of isNew ? [] : [FILE, COPY]) {
    const read = readOrSetAside(join(stateDirectory, name), VERSIONS, logger);
    if (!read.ok) return read;
    const identity = identityOf(read.value as Stored | undefined);
    if (identity === undefined) continue;
    // Renaming works on a full disk too. If the new copy cannot be written, the next start tries again.
    if (name === COPY) renameSync(join(stateDirectory, COPY), path);
    if (!existsSync(join(stateDirectory, COPY))) saveIdentity(stateDirectory, identity);
    return ok(identity);
  }
  if (!isNew) logger.log("error", `the identity in ${path} is lost: this machine registers as a new node`);
  const made = { id: uuidFrom(random), secretId: new Secret(uuidFrom(random)), dynamicMeta: {} };
  return saved(stateDirectory, made);
}

export function saveIdentity(stateDirectory: string, identity: NodeIdentity): Result<void> {
  const { id, secretId, dynamicMeta } = identity;
  const stored: Stored = { id, secretId: secretId.reveal("disk"), dynamicMeta };
  const written = writeDurably(join(stateDirectory, COPY), VERSIONS.current, stored);
  return written.ok ? writeDurably(join(stateDirectory, FILE), VERSIONS.current, stored) : written;
}

function saved(stateDirectory: string, identity: NodeIdentity): Result<NodeIdentity> {
  const written = saveIdentity(stateDirectory, identity);
  return written.ok ? ok(identity) : written;
}

function identityOf(stored: Stored | undefined): NodeIdentity | undefined {
  if (!isUuid(stored?.id ?? "") || !isUuid(stored?.secretId ?? "")) return undefined;
  const { id, secretId, dynamicMeta } = stored as Stored;
  return { id, secretId: new Secret(secretId), dynamicMeta };
}
