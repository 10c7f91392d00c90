import { serverAddressesIn } from "#core/consul";
import { sleep } from "#client/waiting";
import { joiningBlock } from "./consul-settings.ts";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";

const SEARCH_FIRST_MS = 500;
/** The longest time between two searches for servers in Consul. */
const SEARCH_MS_MAX = 8_000;

interface Seeker {
  readonly role: "server" | "client";
  isCutOff(): boolean;
  found(addresses: readonly string[]): unknown;
}

/** Looks up the servers of the region in Consul whenever the agent has no contact with a leader. */
export async function discoverServers(
  { settings, region }: AgentOptions,
  machine: Machine,
  seeker: Seeker,
): Promise<void> {
  const { consul, timers, random } = machine;
  const block = joiningBlock(settings, seeker.role);
  if (!block) return;
  let delayMs = SEARCH_FIRST_MS;
  while (!consul.closed.aborted) {
    const api = seeker.isCutOff() ? consul.clusters.get("default")?.api : undefined;
    const instances = await api?.instances(block.server_service_name ?? "nomad");
    const addresses = serverAddressesIn(
      instances?.ok ? instances.value : [],
      region,
      seeker.role === "server" ? "serf" : "rpc",
    );
    if (addresses.length > 0) await seeker.found(addresses);
    delayMs = api ? Math.min(delayMs * 2, SEARCH_MS_MAX) : SEARCH_FIRST_MS;
    await sleep(timers, delayMs * (1 - random.fraction() / 2), consul.closed);
  }
}
