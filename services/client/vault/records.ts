import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Logger, ok, type Result } from "#core/base";
import type { LeaseTerm } from "#core/leases";
import { readOrSetAside, StateFolder } from "#client/state";
import type { VaultPorts } from "./contract.ts";

const VERSIONS = { current: 1, oldest: 1 };
const SUFFIX = ".grant";

/** The path from which a lease was requested, and the mount path of its engine. */
export interface LeaseSource {
  readonly mount: string;
  readonly path: string;
}

/** A token or a secret that Vault has granted to an allocation. */
export interface GrantRecord {
  readonly allocId: string;
  /** A later grant of the allocation has a higher number. */
  readonly number: number;
  readonly cluster: string;
  readonly namespace: string;
  /** Identifies the request. A replacement has the same key. */
  readonly key: string;
  /** The tasks that use the grant. A grant without holders is revoked. */
  readonly holders: readonly string[];
  readonly token: string;
  /** The role that Vault has used for the login, which may be the default of the auth method. */
  readonly role?: string | undefined;
  /** Whether the token belongs to another grant, which renews and revokes it. */
  readonly isBorrowed?: boolean;
  readonly tokenTerm?: LeaseTerm | undefined;
  readonly source?: LeaseSource | undefined;
  /** Vault's answer, as JSON. */
  readonly body?: string;
  readonly leaseId?: string | undefined;
  readonly secretTerm?: LeaseTerm | undefined;
  /** Whether the holders need a replacement. They may use this grant until it ends. */
  readonly isRetired?: boolean;
}

type AttributesByCluster = Readonly<Record<string, Readonly<Record<string, string>>>>;

/**
 * Keeps one file for each grant. The files outlive their allocation, because Vault may be unavailable for the
 * revocation when the allocation is removed.
 */
export class VaultRecords {
  readonly #folder: StateFolder;
  readonly #logger: Logger;

  constructor(stateDirectory: string, ports: VaultPorts) {
    const path = join(stateDirectory, "vault");
    mkdirSync(path, { recursive: true, mode: 0o700 });
    this.#folder = new StateFolder(path, VERSIONS.current, ports);
    this.#logger = ports.logger;
  }

  readGrants(): Result<GrantRecord[]> {
    const records: GrantRecord[] = [];
    for (const name of this.#folder.open()) {
      if (!name.endsWith(SUFFIX)) continue;
      const read = readOrSetAside(this.#folder.pathOf(name), VERSIONS, this.#logger);
      if (!read.ok) return read;
      if (read.value) records.push(read.value as GrantRecord);
    }
    return ok(records.sort((left, right) => left.number - right.number));
  }

  write(record: GrantRecord): void {
    this.#folder.write(nameOf(record), record);
  }

  remove(record: GrantRecord): void {
    this.#folder.remove(nameOf(record));
  }

  readAttributes(): AttributesByCluster {
    const read = readOrSetAside(this.#folder.pathOf("attributes"), VERSIONS, this.#logger);
    return ((read.ok && read.value) || {}) as AttributesByCluster;
  }

  writeAttributes(attributes: AttributesByCluster): void {
    this.#folder.write("attributes", attributes);
  }

  close(): void {
    this.#folder.close();
  }
}

function nameOf({ allocId, number }: GrantRecord): string {
  return `${allocId}-${number}${SUFFIX}`;
}
