import { type Dependency, keyFolderOf } from "#core/template";
import type { ConsulQuery } from "#client/consul";

/**
 * Returns the query that answers a dependency. Tags and health filters are applied to the response, so that all
 * templates that ask for a service share one query.
 */
export function consulQueryOf(dependency: Dependency): ConsulQuery {
  const [path, needs] = endpointOf(dependency);
  const scope = "datacenter" in dependency ? dependency : undefined;
  const options = {
    dc: scope?.datacenter,
    ns: scope?.namespace,
    peer: scope?.peer,
    "sameness-group": scope?.samenessGroup,
    partition: "partition" in dependency ? dependency.partition : "",
    near: "near" in dependency ? dependency.near : "",
    recurse: dependency.kind === "keyList" ? "true" : "",
  };
  const query = Object.fromEntries(Object.entries(options).filter(([, value]) => value));
  return { path: encodedPath(path), query, by: "index", needs };
}

/** URL-encodes a path. The conversion to bytes replaces lone surrogates, for which `encodeURIComponent` throws. */
export function encodedPath(path: string): string {
  return encodeURIComponent(Buffer.from(path).toString()).replaceAll("%2F", "/");
}

function endpointOf(dependency: Dependency): readonly [path: string, needs: string] {
  switch (dependency.kind) {
    case "key":
      return [`/kv/${dependency.path}`, "key:read"];
    case "keyList":
      return [`/kv/${keyFolderOf(dependency.prefix)}`, "key:read"];
    case "service":
      return [`/health/${dependency.isConnect ? "connect" : "service"}/${dependency.service}`, "service:read"];
    case "services":
      return ["/catalog/services", "service:read"];
    case "node":
      return [`/catalog/node/${dependency.node}`, "node:read"];
    case "nodes":
    case "datacenters":
      return [`/catalog/${dependency.kind}`, "node:read"];
    case "caRoots":
      return ["/agent/connect/ca/roots", "service:read"];
    case "caLeaf":
      return [`/agent/connect/ca/leaf/${dependency.service}`, "service:write"];
    case "exportedServices":
      return ["/exported-services", "mesh:read"];
    case "importedServices":
      return ["/imported-services", "mesh:read"];
    case "peerings":
      return ["/peerings", "peering:read"];
    default:
      return ["/partitions", "operator:read"];
  }
}
