import type { OneTimeSecret, StoredAclToken } from "#core/model";
import type { RowChange } from "./change.ts";
import { RowTable, rowKey } from "./row-table.ts";
import { RowsByKey } from "./rows-by-key.ts";
import { SequencedTable } from "./sequenced-table.ts";

const TIME_DIGITS = 16;

/** The ACL tokens of a region, by accessor. */
export class TokenTable {
  readonly rows = new SequencedTable<StoredAclToken>((row) => row.createIndex);
  readonly #bySecretHash = new Map<string, StoredAclToken>();
  readonly #oneTimeSecrets = new Map<string, OneTimeSecret>();
  readonly #byKey = new RowsByKey<StoredAclToken>();
  readonly #byExpiration = new RowTable<StoredAclToken>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  get(accessorId: string): StoredAclToken | undefined {
    return this.rows.get(accessorId);
  }

  /** This also finds tokens that have expired. */
  withSecretHash(secretHash: string): StoredAclToken | undefined {
    return this.#bySecretHash.get(secretHash);
  }

  oneTimeSecret(secretHash: string): OneTimeSecret | undefined {
    return this.#oneTimeSecrets.get(secretHash);
  }

  *expiredAt(timeMs: number): Generator<StoredAclToken> {
    for (const token of this.#byExpiration.values()) {
      if (token.expirationTimeMs > timeMs) return;
      yield token;
    }
  }

  encryptedWith(keyId: string): Iterable<StoredAclToken> {
    return this.#byKey.of(keyId);
  }

  usesKey(keyId: string): boolean {
    return this.#byKey.has(keyId);
  }

  /** Records the ACL bootstrap as the index of the table `acl_token_bootstrap`, which outlives the bootstrap token. */
  noteBootstrap(): void {
    this.#note({ table: "acl_token_bootstrap", id: "", namespace: "", kind: "upsert" });
  }

  put(token: StoredAclToken): void {
    this.putSilently(token);
    this.#note({ table: "acl_token", id: token.accessorId, namespace: "", kind: "upsert" });
  }

  /** Stores a token without waking blocking queries. Use it for changes that readers cannot see. */
  putSilently(token: StoredAclToken): void {
    this.#removeFromIndexes(token.accessorId);
    this.rows.set(token.accessorId, token);
    this.#bySecretHash.set(token.secretHash, token);
    this.#byKey.add(token.encrypted.keyId, token);
    if (token.expirationTimeMs > 0) this.#byExpiration.set(expirationKey(token), token);
    for (const secret of token.oneTimeSecrets ?? []) this.#oneTimeSecrets.set(secret.secretHash, secret);
  }

  delete(accessorId: string): void {
    this.#removeFromIndexes(accessorId);
    if (this.rows.delete(accessorId)) this.#note({ table: "acl_token", id: accessorId, namespace: "", kind: "delete" });
  }

  #removeFromIndexes(accessorId: string): void {
    const known = this.get(accessorId);
    if (!known) return;
    this.#bySecretHash.delete(known.secretHash);
    this.#byExpiration.delete(expirationKey(known));
    for (const { secretHash } of known.oneTimeSecrets ?? []) this.#oneTimeSecrets.delete(secretHash);
    this.#byKey.delete(known.encrypted.keyId, known);
  }
}

function expirationKey({ expirationTimeMs, accessorId }: StoredAclToken): string {
  return rowKey(String(expirationTimeMs).padStart(TIME_DIGITS, "0"), accessorId);
}
