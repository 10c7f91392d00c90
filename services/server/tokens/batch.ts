import type { StoredAclToken } from "#core/model";

const TOKENS_PER_ENTRY = 256;

/** Returns the first tokens, up to the number that one log entry can change within a few milliseconds. */
export function firstBatch(tokens: Iterable<StoredAclToken>): StoredAclToken[] {
  const batch: StoredAclToken[] = [];
  for (const token of tokens) if (batch.push(token) === TOKENS_PER_ENTRY) break;
  return batch;
}
