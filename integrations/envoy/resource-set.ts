import { ok, type Result } from "#core/base";
import type { EncodedResource, Encoder } from "./encode.ts";
import type { Resource } from "./resources/build.ts";
import type { ResourceKind } from "./resources/common.ts";
import type { ResourceSet } from "./xds/stream.ts";

/**
 * Encodes resources and indexes them by type and name. If one cannot be encoded, the whole set fails and nothing is
 * sent.
 */
export function encodeSet(resources: readonly Resource[], encoder: Encoder): Result<ResourceSet> {
  const set: Record<ResourceKind, Map<string, EncodedResource>> = {
    cluster: new Map(),
    endpoint: new Map(),
    listener: new Map(),
    route: new Map(),
    secret: new Map(),
  };
  for (const resource of resources) {
    const encoded = encoder.encode(resource);
    if (!encoded.ok) return encoded;
    set[resource.kind].set(resource.name, encoded.value);
  }
  return ok(set);
}
