import { compareBytes, type Secret, slicesWithin } from "#core/base";
import type { Store } from "#core/store";
import { deletionOf, isShared, keysFrom, kindOf, partsOf, readShared } from "./kinds.ts";

const ENTRY_BYTES = 256 * 1024;
/** Each row counts as at least this large, which limits an entry to 256 rows and its work to a few milliseconds. */
const ROW_BYTES_MIN = 1024;

/** A row as it travels between regions. Each region encrypts the secret with its own keyring. */
interface ReceivedRow {
  readonly key: string;
  readonly content: Uint8Array;
  readonly secret?: Secret | null;
}

/** The rows of one log entry. Staged rows take effect together with those of the next step that is not staged. */
export interface Step {
  readonly rows: readonly ReceivedRow[];
  readonly isStaged: boolean;
}

/** Collects the pages of a transfer, and keeps the rows that differ from those of this region. */
export class Difference {
  readonly #changed = new Map<string, ReceivedRow>();
  /** The keys of all rows of the authority. They are known only if the transfer has listed all rows. */
  #listed: Set<string> | undefined;

  add(store: Store, rows: readonly ReceivedRow[], isScan: boolean): void {
    if (isScan) this.#listed ??= new Set();
    const leftovers = new Set(store.sharing.row?.leftovers);
    for (const row of rows.filter(({ key }) => kindOf(key))) {
      this.#listed?.add(row.key);
      const own = readShared(store, row.key);
      // While the authority cannot read its keyring, it sends rows without their secrets. If the missing secret arrives
      // later, the row counts as changed even though its content is the same.
      const bringsSecret = Boolean(row.secret) && !own.encrypted?.keyId;
      const isSame = compareBytes(own.content, row.content) === 0 && !bringsSecret;
      if (isSame && !leftovers.has(row.key)) this.#changed.delete(row.key);
      else this.#changed.set(row.key, row);
    }
  }

  /** Adds the deletions of the rows that the authority has not listed. Call this after the last page. */
  complete(store: Store): void {
    for (const key of this.#listed ? keysFrom(store) : [])
      if (!this.#listed?.has(key) && isShared(store, key)) this.#changed.set(key, deletionOf(key));
  }

  /**
   * Returns the keys of this region's rows that would be deleted or replaced. Node pools are left out, because a region
   * keeps them as long as they are in use.
   */
  losses(store: Store): string[] {
    return [...this.#changed.keys()].filter((key) => isShared(store, key) && partsOf(key).name !== "node pool");
  }

  /**
   * Divides the changes into log entries. After each entry, every caller has the old permissions, the new ones, or
   * none, but never a mixture. First, the outdated tokens are deleted. Then everything except tokens changes at once,
   * and finally the new and changed tokens are written.
   */
  steps(store: Store): Step[] {
    const all = [...this.#changed.values()];
    if (sliced(all).length <= 1) return [{ rows: all, isStaged: false }];
    const [tokens, rules] = [all.filter(isToken), sliced(all.filter((row) => !isToken(row)))];
    const outdated = tokens.filter(
      ({ key, content }) => isShared(store, key) && (content.length === 0 || rules.length > 0),
    );
    const atOnce = (rows: readonly ReceivedRow[]): Step[] =>
      sliced(rows).map((part) => ({ rows: part, isStaged: false }));
    return [
      ...atOnce(outdated.map(({ key }) => deletionOf(key))),
      ...rules.map((rows, position) => ({ rows, isStaged: position < rules.length - 1 })),
      ...atOnce(tokens.filter(({ content }) => content.length > 0)),
    ];
  }
}

function isToken({ key }: ReceivedRow): boolean {
  return partsOf(key).name === "token";
}

function sliced(rows: readonly ReceivedRow[]): (readonly ReceivedRow[])[] {
  const sizeOf = ({ content, secret }: ReceivedRow): number => content.length + (secret?.reveal("disk").length ?? 0);
  return slicesWithin(rows, (row) => Math.max(ROW_BYTES_MIN, sizeOf(row)), ENTRY_BYTES);
}
