import { err, ok, type Result } from "#core/base";
import { isHttp } from "#core/mesh";
import { rowKey, type Store } from "#core/store";
import { compileChain } from "./compile-chain.ts";
import { Entries } from "./entries.ts";
import type { EntryKind, MeshEntry } from "./entry.ts";

/** The maximum number of entry lookups for checking one change. It limits how long the check keeps a server busy. */
const LOOK_UPS_MAX = 200_000;
/**
 * The placeholder values with which chains are compiled for the check. The trust domain does not affect whether a chain
 * is valid, and the real name of the region is not stored in the state.
 */
const ANYWHERE = { trustDomain: "", datacenter: "local" };

export interface EntryChange {
  readonly namespace: string;
  readonly kind: EntryKind;
  readonly name: string;
  /** Undefined if the entry is deleted. */
  readonly entry: MeshEntry | undefined;
}

/** Refuses a change after which a discovery chain, an intention or a gateway of the namespace would not work. */
export function checkEntryChange(store: Store, change: EntryChange): Result<void> {
  const entries = new Entries(store, change.namespace);
  entries.assume(change.kind, change.name, change.entry);
  for (const name of affectedNames(store, change)) {
    const chain = compileChain(entries, name, ANYWHERE);
    if (!chain.ok) return chain;
    const refusal = checkPermissions(entries, name) ?? checkListeners(entries, name);
    if (refusal) return refusal;
    if (entries.lookUps > LOOK_UPS_MAX)
      return err("too_large", "the change affects too many routes and splits", {
        hint: "delete entries that are no longer needed, or spread the services over several namespaces",
      });
  }
  return ok(undefined);
}

/** Returns the name of the changed entry, and those of all entries that lead to it. */
function affectedNames({ mesh }: Store, { namespace, kind, name }: EntryChange): Set<string> {
  if (kind === "proxy-defaults")
    return new Set([...mesh.entries.values(rowKey(namespace, ""))].map((each) => each.name));
  const names = new Set([name]);
  for (const service of names) for (const referrer of mesh.referringTo(namespace, service)) names.add(referrer.name);
  return names;
}

function checkPermissions(entries: Entries, service: string): Result<never> | undefined {
  const at = entries.get("service-intentions", service)?.Sources.findIndex((source) => source.Permissions) ?? -1;
  if (at < 0 || isHttp(entries.protocolOf(service))) return undefined;
  return err(
    "bad_request",
    `the intentions of ${JSON.stringify(service)} have HTTP permissions, which the protocol tcp does not permit`,
    {
      field: `Sources[${at}].Permissions`,
      hint: `set Protocol = "http" in the service-defaults entry of ${service} first`,
    },
  );
}

function checkListeners(entries: Entries, gateway: string): Result<never> | undefined {
  for (const [at, listener] of (entries.get("ingress-gateway", gateway)?.Listeners ?? []).entries()) {
    const { Protocol: protocol = "tcp", Services: services } = listener;
    const other = services.find(({ Name: name }) => name !== "*" && entries.protocolOf(name) !== protocol)?.Name;
    if (other !== undefined)
      return err(
        "bad_request",
        `the gateway ${JSON.stringify(gateway)} listens for ${protocol}, but ${JSON.stringify(other)} uses ${entries.protocolOf(other)}`,
        {
          field: `Listeners[${at}].Protocol`,
          hint: `use the same Protocol in the listener and in the service-defaults entry of ${other}`,
        },
      );
  }
  return undefined;
}
