import { ok, type Result } from "#core/base";
import { callJson } from "./call.ts";
import type { Transport } from "./transport.ts";

/**
 * This service is always in the catalogue. If a list lacks it, Consul has filtered that list by the token's
 * permissions.
 */
const ALWAYS = "consul";

/** The services of all datacenters, as far as a token may see them. */
export interface SeenServices {
  readonly names: readonly string[];
  /** Whether these are all services: every datacenter has answered, and the token may see everything. */
  readonly isComplete: boolean;
}

export async function readServices(transport: Transport): Promise<Result<SeenServices>> {
  const datacenters = await callJson<readonly string[]>(transport, { method: "GET", path: "/catalog/datacenters" });
  if (!datacenters.ok) return datacenters;
  const found = await Promise.all((datacenters.value ?? []).map((datacenter) => servicesIn(transport, datacenter)));
  return ok({
    names: [...new Set(found.flatMap((each) => (each.ok ? each.value : [])))],
    isComplete: found.every((each) => each.ok && each.value.includes(ALWAYS)),
  });
}

/** Lists the services of a datacenter; by default those of the agent's own one. */
async function servicesIn(transport: Transport, datacenter?: string): Promise<Result<readonly string[]>> {
  const services = await callJson<Readonly<Record<string, unknown>>>(transport, {
    method: "GET",
    path: "/catalog/services",
    query: { dc: datacenter, consistent: "" },
  });
  return services.ok ? ok(Object.keys(services.value ?? {})) : services;
}

/** Whether the token may see all services in the agent's own datacenter. */
export async function seesAllServices(transport: Transport): Promise<Result<boolean>> {
  const services = await servicesIn(transport);
  return services.ok ? ok(services.value.includes(ALWAYS)) : services;
}
