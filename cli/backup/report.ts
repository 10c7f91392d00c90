import { ok, type Result } from "#core/base";
import { stateHash } from "#core/fsm";
import { type ArchiveContent, inspectArchive } from "#server/backup";

/** The output of `operator snapshot inspect -json`. */
export interface BackupReport {
  readonly Meta: ArchiveContent["meta"];
  readonly StateHash: string;
  readonly WrappingKeys: readonly string[];
  /** The number of rows of each type, and their total size in bytes. The largest type comes first. */
  readonly Stats: readonly { readonly Name: string; readonly Count: number; readonly Sum: number }[];
}

export async function reportOnBackup(file: AsyncIterable<Uint8Array>): Promise<Result<BackupReport>> {
  const content = await inspectArchive(file);
  if (!content.ok) return content;
  const { meta, store, sections } = content.value;
  const stats = [...sections].map(([name, { count, bytes }]) => ({ Name: name, Count: count, Sum: bytes }));
  const keys = store.rootKeys.all.map(({ dataKey }) => `${dataKey.provider}:${dataKey.wrappingKeyId}`);
  return ok({
    Meta: meta,
    StateHash: stateHash(store).toString(16),
    WrappingKeys: [...new Set(keys)],
    Stats: stats.toSorted((left, right) => right.Sum - left.Sum),
  });
}
