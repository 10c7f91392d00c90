import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { failureOf, type Logger, ok, type Result } from "#core/base";
import type { LeaseTerm } from "#core/leases";
import { readOrSetAside, writeChecked } from "#client/state";

const VERSIONS = { current: 1, oldest: 1 };
const SUFFIX = ".grant";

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
  /** Whether the token belongs to another grant, which renews and revokes it. */
  readonly isBorrowed?: boolean;
  readonly tokenTerm?: LeaseTerm | undefined;
  /** Vault's answer, as JSON. */
  readonly body?: string;
  readonly leaseId?: string | undefined;
  readonly secretTerm?: LeaseTerm | undefined;
  /** Whether the holders need a replacement. They may use this grant until it ends. */
  readonly isRetired?: boolean;
}

type AttributesByCluster = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Keeps one file for each grant. The files outlast their allocation, because Vault may be away when it is removed. */
export class VaultRecords {
  readonly #folder: string;
  readonly #logger: Logger;

  constructor(stateDirectory: string, logger: Logger) {
    this.#folder = join(stateDirectory, "vault");
    this.#logger = logger;
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
  }

  readGrants(): Result<GrantRecord[]> {
    const records: GrantRecord[] = [];
    for (const name of readdirSync(this.#folder)) {
      const path = join(this.#folder, name);
      // A killed agent may have left an unfinished copy, which contains a secret.
      if (name.endsWith(".new")) rmSync(path);
      if (!name.endsWith(SUFFIX)) continue;
      const read = readOrSetAside(path, VERSIONS, this.#logger);
      if (!read.ok) return read;
      if (read.value) records.push(read.value as GrantRecord);
    }
    return ok(records.sort((left, right) => left.number - right.number));
  }

  write(record: GrantRecord): void {
    this.#write(this.#pathOf(record), record);
  }

  remove(record: GrantRecord): void {
    try {
      rmSync(this.#pathOf(record), { force: true });
    } catch (error) {
      this.#logger.log("warn", `cannot remove the file of a revoked secret: ${failureOf(error).message}`);
    }
  }

  readAttributes(): AttributesByCluster {
    const read = readOrSetAside(join(this.#folder, "attributes"), VERSIONS, this.#logger);
    return ((read.ok && read.value) || {}) as AttributesByCluster;
  }

  writeAttributes(attributes: AttributesByCluster): void {
    this.#write(join(this.#folder, "attributes"), attributes);
  }

  /** A full disk must not take the secrets from running tasks, so the agent continues with what it has in memory. */
  #write(path: string, content: object): void {
    const written = writeChecked(path, VERSIONS.current, content);
    const hint = "free some space before the agent restarts, or tasks will get new secrets";
    if (!written.ok) this.#logger.log("warn", written.failure.message, { hint });
  }

  #pathOf({ allocId, number }: GrantRecord): string {
    return join(this.#folder, `${allocId}-${number}${SUFFIX}`);
  }
}
