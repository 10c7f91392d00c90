import { ok, type Result } from "#core/base";
import { callJson } from "./call.ts";
import { type Features, featuresOf } from "./features.ts";
import type { Transport } from "./transport.ts";

/** The version, datacenter and settings of a Consul agent. */
export interface ConsulIdentity {
  readonly features: Features;
  readonly datacenter: string;
  readonly nodeName: string;
  /**
   * Whether calls that match no intention are allowed. It is false if the token may not read the agent's settings.
   */
  readonly defaultAllow: boolean;
  /**
   * Whether the token could read the agent's settings. If not, the version, the node's name and the default policy are
   * assumptions.
   */
  readonly isCertain: boolean;
}

interface AgentSelf {
  readonly Config?: { readonly Version?: string; readonly Datacenter?: string; readonly NodeName?: string };
  readonly DebugConfig?: { readonly ACLDefaultPolicy?: string; readonly ACLsEnabled?: boolean };
  readonly Member?: { readonly Tags?: Readonly<Record<string, string>> };
}

/**
 * Asks the agent for its version and settings. A token without the rule `agent:read`, such as that of a service
 * identity, gets status 403. In that case the first datacenter of `catalog/datacenters` is taken, and the oldest
 * version is assumed.
 */
export async function probe(transport: Transport): Promise<Result<ConsulIdentity>> {
  const self = await callJson<AgentSelf>(transport, { method: "GET", path: "/agent/self", needs: "agent:read" });
  if (!self.ok && self.failure.code !== "denied") return self;
  if (self.ok && self.value) return ok(identityOf(self.value));
  const known = await callJson<readonly string[]>(transport, { method: "GET", path: "/catalog/datacenters" });
  if (!known.ok) return known;
  return ok({
    features: featuresOf(""),
    datacenter: known.value?.[0] ?? "dc1",
    nodeName: "",
    defaultAllow: false,
    isCertain: false,
  });
}

function identityOf({ Config: config = {}, DebugConfig: debug = {}, Member: member }: AgentSelf): ConsulIdentity {
  const version = config.Version ?? "";
  const isEnterprise = version.includes("+ent") || member?.Tags?.["ft_ent"] !== undefined;
  return {
    features: featuresOf(version, isEnterprise),
    datacenter: config.Datacenter ?? "dc1",
    nodeName: config.NodeName ?? "",
    defaultAllow: debug.ACLsEnabled !== true || debug.ACLDefaultPolicy !== "deny",
    isCertain: true,
  };
}
