import type { Features } from "./features.ts";
import { isAtLeast } from "./features.ts";

/**
 * The minor version of Consul 1 that introduced each field of a registration. An older agent refuses a registration
 * that contains the field, with status 400.
 */
const fieldsSince: ReadonlyMap<string, number> = new Map(
  Object.entries({
    SocketPath: 10,
    Locality: 17,
    "Proxy.Mode": 10,
    "Proxy.TransparentProxy": 10,
    "Proxy.LocalServiceSocketPath": 10,
    "Proxy.EnvoyExtensions": 16,
    "Proxy.Upstreams[].LocalBindSocketPath": 10,
    "Proxy.Upstreams[].LocalBindSocketMode": 10,
    "Proxy.Upstreams[].DestinationPeer": 13,
    "Checks[].H2PING": 10,
    "Checks[].TLSServerName": 9,
    "Checks[].FailuresBeforeWarning": 11,
    "Checks[].DisableRedirects": 13,
    "Checks[].UDP": 13,
    "Checks[].OSService": 14,
    "Checks[].TCPUseTLS": 18,
  }),
);

/** Fields that only Consul Enterprise knows. */
const enterpriseFields: readonly string[] = ["Namespace", "Partition"];

/** Removes the fields that the agent's version does not know, and lists them in `leftOut`. */
export function withoutUnknownFields<T extends object>(
  registration: T,
  { version, isEnterprise }: Features,
): { readonly registration: T; readonly leftOut: readonly string[] } {
  const leftOut: string[] = [];
  const isKnown = (path: string): boolean => {
    const since = fieldsSince.get(path);
    return since === undefined ? isEnterprise || !enterpriseFields.includes(path) : isAtLeast(version, since);
  };
  const visit = (value: unknown, path: string): unknown => {
    if (Array.isArray(value)) return value.map((each) => visit(each, `${path}[]`));
    // Consul does not interpret the contents of these fields, so everything in them is accepted.
    if (typeof value !== "object" || value === null || /(?:Config|Meta|Header)$/.test(path)) return value;
    const kept: Record<string, unknown> = {};
    for (const [name, inner] of Object.entries(value)) {
      const place = path === "" ? name : `${path}.${name}`;
      if (isKnown(place)) kept[name] = visit(inner, place);
      else leftOut.push(place);
    }
    return kept;
  };
  return { registration: visit(registration, "") as T, leftOut };
}
