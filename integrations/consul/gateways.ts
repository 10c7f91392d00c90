import { callJson, part, requestOf } from "./call.ts";
import { type ConfigEntry, readEntry } from "./config-entries.ts";
import type { BlockingQuery } from "./blocking-query.ts";
import type { Transport } from "./transport.ts";

/** A service that a gateway serves, with wildcards resolved: a row of `GET /v1/catalog/gateway-services/:gateway`. */
export interface GatewayService {
  readonly Service: { readonly Name: string };
  readonly GatewayKind: string;
  /** The listener that leads to the service; only at an ingress gateway. */
  readonly Port?: number;
  readonly Protocol?: string;
  readonly Hosts?: readonly string[] | null;
  /** Paths of certificate files on the machine of a terminating gateway. */
  readonly CAFile?: string;
  readonly CertFile?: string;
  readonly KeyFile?: string;
  readonly SNI?: string;
  readonly FromWildcard?: boolean;
}

export function gatewayServicesQuery(gateway: string): BlockingQuery {
  return {
    path: `/catalog/gateway-services/${part(gateway)}`,
    by: "index",
    needs: `service:read on ${JSON.stringify(gateway)} and on its services`,
  };
}

export function parseGatewayServices(text: string): readonly GatewayService[] {
  return (JSON.parse(text) as readonly GatewayService[] | null) ?? [];
}

/**
 * Returns the services that a gateway's configuration entry names but that Consul leaves out of its list, because the
 * token may not read them.
 */
export async function unseenServices(
  transport: Transport,
  kind: "ingress-gateway" | "terminating-gateway",
  gateway: string,
): Promise<readonly string[]> {
  const entry = await readEntry(transport, kind, gateway);
  const rows = await callJson<readonly GatewayService[]>(transport, requestOf(gatewayServicesQuery(gateway)));
  // Ignore failures. If the token may not read the gateway's services at all, the gateway's watch reports that.
  if (!entry.ok || !rows.ok) return [];
  const seen = new Set(rows.value?.map((row) => row.Service.Name));
  return namesIn(entry.value).filter((name) => name !== "*" && !seen.has(name));
}

function namesIn(entry: ConfigEntry | null): string[] {
  type Named = { readonly Services?: readonly { readonly Name: string }[] | null };
  const { Services: services, Listeners: listeners } = (entry ?? {}) as Named & { Listeners?: readonly Named[] | null };
  const all = [{ Services: services }, ...(listeners ?? [])].flatMap((each) => each.Services ?? []);
  return [...new Set(all.map(({ Name: name }) => name))];
}

/**
 * Asks for all datacenters. Consul does not support blocking queries here, so the query is repeated once a second.
 */
export const datacentersQuery: BlockingQuery = { path: "/catalog/datacenters", by: "index" };

/** Asks for the names of all services in the catalogue, including those of sidecars and gateways. */
export const catalogQuery: BlockingQuery = { path: "/catalog/services", by: "index", needs: "service:read" };

/** Asks for all configuration entries of a kind. */
export function entriesQuery(kind: string): BlockingQuery {
  return { path: `/config/${part(kind)}`, by: "index", needs: "service:read" };
}
