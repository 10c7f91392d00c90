import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Resource, ResourceSet } from "#integrations/envoy";

/**
 * The resources that were last sent to a proxy's Envoy. The version of an endpoint assignment is its list of addresses,
 * because Envoy does not show a version for it.
 */
export type WantedResources = readonly { readonly kind: string; readonly name: string; readonly version: string }[];

/** The file in the proxy's run folder that holds its `WantedResources`. */
export const WANTED_FILE = "wanted.json";

export function readWanted(folder: string): WantedResources {
  try {
    return JSON.parse(readFileSync(join(folder, WANTED_FILE), "utf8")) as WantedResources;
  } catch {
    return [];
  }
}

export function wantedOf(resources: readonly Resource[], set: ResourceSet): WantedResources {
  return resources.map(({ kind, name, json }) => ({
    kind,
    name,
    version: kind === "endpoint" ? addressesIn(json) : (set[kind].get(name)?.version ?? ""),
  }));
}

/**
 * Returns the sorted addresses of an endpoint assignment, such as `127.0.0.1:21000 127.0.0.1:21001`. Field names may be
 * in camel case or in snake case.
 */
export function addressesIn(assignment: unknown): string {
  const found: string[] = [];
  const visit = (value: unknown): void => {
    if (typeof value !== "object" || value === null) return;
    const fields = value as Readonly<Record<string, unknown>>;
    const address = (fields["socketAddress"] ?? fields["socket_address"]) as
      | Readonly<Record<string, unknown>>
      | undefined;
    if (address)
      found.push(`${plainText(address["address"])}:${plainText(address["portValue"] ?? address["port_value"])}`);
    else for (const inner of Object.values(fields)) visit(inner);
  };
  visit(assignment);
  return found.toSorted().join(" ");
}

/** `String` would throw on an object that has a member `toString`, which a program that poses as Envoy can send. */
function plainText(value: unknown): string {
  return typeof value === "string" || typeof value === "number" ? String(value) : "";
}
