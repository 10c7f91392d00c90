import type { Backup } from "#cli/backup";
import { keyValues, timestamp } from "#cli/render";
import type { Context } from "#cli/shell";

const EXIT_LACKS_KEY = 2;

/** Prints what a backup contains, warns of wrapping keys that it needs but lacks, and returns the exit code. */
export function showSummary({ io }: Context, { snapshot: { meta, store }, keys, tlsFiles }: Backup): number {
  const summary = keyValues([
    ["Region", meta.Region],
    ["Created", timestamp(Date.parse(meta.Created))],
    ["Index", meta.Index],
    ["Root Keys", store.rootKeys.all.length],
    ["Gossip Keys", keys.GossipKeys.length],
    ["Mesh Authority", store.mesh.authority.row ? "yes" : "no"],
    ["TLS Files", [...tlsFiles.keys()].join(", ")],
  ]);
  io.out(`${summary}\n`);
  const wrappers = store.rootKeys.all.map(({ dataKey }) => dataKey);
  const lacking = wrappers.filter(({ wrappingKeyId }) => !Object.hasOwn(keys.WrappingKeys, wrappingKeyId));
  const warnings = lacking.map(({ provider, wrappingKeyId }) =>
    provider === "aead"
      ? `the server had no intact file ${wrappingKeyId}.key in its keystore, so the backup cannot decrypt what that key protects`
      : `the restored servers need the same keyring "${provider}" block, because that service keeps the key ${wrappingKeyId}`,
  );
  for (const warning of new Set(warnings)) io.err(`Warning: ${warning}\n`);
  return lacking.some(({ provider }) => provider === "aead") ? EXIT_LACKS_KEY : 0;
}
