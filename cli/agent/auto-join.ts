import { backoffMs, type Logger, ok, type Random, type Result, type Timers } from "#core/base";
import type { AgentSettings } from "#core/config";
import { sleep } from "#client/waiting";
import { discover, isAutoJoin, parseAutoJoin } from "#integrations/auto-join";

const SEARCH_BACKOFF = { firstMs: 2000, longestMs: 30_000 };

export function refuseAutoJoin({ server, client }: AgentSettings): Result<never> | undefined {
  const lists = {
    "server.retry_join": server?.retry_join,
    "server.start_join": server?.start_join,
    "server.server_join.retry_join": server?.server_join?.retry_join,
    "server.server_join.start_join": server?.server_join?.start_join,
    "client.servers": client?.servers,
    "client.server_join.retry_join": client?.server_join?.retry_join,
  };
  for (const [field, addresses = []] of Object.entries(lists))
    for (const parsed of addresses.filter(isAutoJoin).map(parseAutoJoin))
      if (!parsed.ok) return { ok: false, failure: { ...parsed.failure, field } };
  return undefined;
}

/** Returns the addresses that an entry in a list of servers stands for. A plain address stands for itself. */
export async function expandAddress(address: string, isConfigured: boolean): Promise<Result<readonly string[]>> {
  return isAutoJoin(address) ? discover(address, { environment: process.env, isConfigured }) : ok([address]);
}

/** Asks the cloud providers for servers whenever the node has no contact with one. */
export async function findServersInCloud(
  strings: readonly string[],
  node: { isCutOff(): boolean; found(addresses: readonly string[]): void },
  { timers, random, logger }: { readonly timers: Timers; readonly random: Random; readonly logger: Logger },
  signal: AbortSignal,
): Promise<void> {
  const options = { environment: process.env, isConfigured: true, signal };
  for (let searches = 0; strings.length > 0 && !signal.aborted; ) {
    const isCutOff = node.isCutOff();
    const results = isCutOff ? await Promise.all(strings.map((text) => discover(text, options))) : [];
    for (const result of results)
      if (!result.ok && !signal.aborted)
        logger.log("warn", `no servers were found: ${result.failure.message}`, { hint: result.failure.hint });
    const found = results.flatMap((result) => (result.ok ? result.value : []));
    if (found.length > 0) node.found(found);
    await sleep(timers, backoffMs(SEARCH_BACKOFF, searches, random), signal);
    searches = isCutOff ? searches + 1 : 0;
  }
}
