import type { ChainTarget, DiscoveryChain, HealthRow } from "#core/mesh";
import type { BlockingQuery } from "./blocking-query.ts";
import { ok, type Result } from "#core/base";
import { callExisting, part, requestOf } from "./call.ts";
import type { Transport } from "./transport.ts";

export function chainQuery(service: string, datacenter?: string): BlockingQuery {
  return {
    path: `/discovery-chain/${part(service)}`,
    query: { "compile-dc": datacenter },
    by: "index",
    needs: `service:read on ${JSON.stringify(service)}`,
  };
}

/**
 * Asks for the sidecars (or instances with built-in mesh support) of a target, including critical ones. The option
 * `OnlyPassing` is not passed on to Consul, because Drover filters the instances itself. That lets it ignore checks
 * that are critical only because Consul was unreachable.
 */
export function targetQuery({ Service: service, Datacenter: datacenter, Subset: subset }: ChainTarget): BlockingQuery {
  return healthQuery("connect", service, { datacenter, filter: subset?.Filter });
}

/** Asks for the instances that are registered under a service's own name, not for their sidecars. */
export function instancesQuery(service: string, datacenter?: string, filter?: string): BlockingQuery {
  return healthQuery("service", service, { datacenter, filter });
}

/** Asks for the sidecars (or instances with built-in mesh support) of a service in the agent's own datacenter. */
export function connectQuery(service: string, filter: string | undefined): BlockingQuery {
  return healthQuery("connect", service, { datacenter: undefined, filter });
}

function healthQuery(
  kind: "connect" | "service",
  service: string,
  { datacenter, filter }: { readonly datacenter: string | undefined; readonly filter: string | undefined },
): BlockingQuery {
  return {
    path: `/health/${kind}/${part(service)}`,
    query: { dc: datacenter, filter: filter === "" ? undefined : filter },
    by: "index",
    needs: `service:read on ${JSON.stringify(service)} and node:read`,
  };
}

export function parseChain(text: string): DiscoveryChain {
  return (JSON.parse(text) as { readonly Chain: DiscoveryChain }).Chain;
}

export function parseHealth(text: string): readonly HealthRow[] {
  return JSON.parse(text) as readonly HealthRow[];
}

export async function readChain(transport: Transport, service: string): Promise<Result<DiscoveryChain>> {
  const read = await callExisting<{ readonly Chain: DiscoveryChain }>(transport, requestOf(chainQuery(service)));
  return read.ok ? ok(read.value.Chain) : read;
}
