import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { Logger, Timers } from "#core/base";
import { ClusterFiles } from "./files.ts";

/** Warns that services and tokens may remain in a cluster that the agent cannot reach and has no `consul` block for. */
export function warnAbandoned(logger: Logger, cluster: string, tokenCount: number): void {
  const tokens = tokenCount === 0 ? "" : `, and cannot log out ${tokenCount} token${tokenCount === 1 ? "" : "s"}`;
  const problem = `this agent cannot remove the services that it may have left in the Consul cluster ${JSON.stringify(cluster)}${tokens}`;
  logger.log("warn", `${problem}; give it a consul block for that cluster until the node is drained`);
}

/** Warns about the clusters that a previous agent has used and that are no longer configured. */
export function warnOfRemovedClusters(
  stateDirectory: string,
  known: ReadonlyMap<string, unknown>,
  ports: { readonly logger: Logger; readonly timers: Timers },
): void {
  const folder = join(stateDirectory, "consul");
  for (const entry of existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : []) {
    if (!entry.isDirectory() || known.has(entry.name)) continue;
    const files = new ClusterFiles(join(folder, entry.name), ports);
    const stored = files.read();
    if (!stored.ok) continue;
    const tokenCount = stored.value.logins.filter(({ secret }) => secret).length;
    if (stored.value.facts || tokenCount > 0) warnAbandoned(ports.logger, entry.name, tokenCount);
    // The stored tokens are kept, so that an agent can still log them out if the `consul` block is added again.
    files.writeFacts(undefined);
    files.close();
  }
}
