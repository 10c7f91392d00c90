import type { EncodedResource } from "../encode.ts";
import { typeUrls } from "../resources/common.ts";
import type { StreamResponse } from "./stream.ts";
import { bytesField, textField } from "./wire.ts";

/** Smaller responses are joined again for each stream, which costs less than keeping one for each of 5,000 proxies. */
const SHARED_BYTES_MIN = 16 * 1024;

/** The bytes of a resource as part of a response. They are made once and shared by all streams. */
export interface Prepared {
  /** An element of `DeltaDiscoveryResponse.resources`: a `Resource` with version (1), resource (2) and name (3). */
  readonly delta: Uint8Array;
  /** An element of `DiscoveryResponse.resources`: an `Any`. */
  readonly whole: Uint8Array;
}

/**
 * Encodes a `DeltaDiscoveryResponse`. Its fields are resources (2), type_url (4), nonce (5) and removed_resources (6).
 */
export function deltaBytes(response: StreamResponse): Buffer {
  const [first] = response.resources;
  const known = first && lastResponses.get(first);
  if (known && isAlike(known.response, response)) return known.bytes;
  const { kind, nonce, resources, removed } = response;
  const bytes = Buffer.concat([
    ...resources.map((resource) => prepare(resource).delta),
    textField(4, typeUrls[kind]),
    textField(5, nonce),
    ...removed.map((name) => textField(6, name)),
  ]);
  if (first && bytes.length >= SHARED_BYTES_MIN) lastResponses.set(first, { response, bytes });
  return bytes;
}

/**
 * Caches recent responses and their bytes, keyed by the first resource in the response. Streams that open at the same
 * time, or that get the same change, mostly need identical responses and can share the bytes.
 */
const lastResponses = new WeakMap<EncodedResource, { readonly response: StreamResponse; readonly bytes: Buffer }>();

function isAlike(left: StreamResponse, right: StreamResponse): boolean {
  return (
    left.kind === right.kind &&
    left.nonce === right.nonce &&
    left.resources.length === right.resources.length &&
    left.removed.length === right.removed.length &&
    left.resources.every((resource, at) => resource === right.resources[at]) &&
    left.removed.every((name, at) => name === right.removed[at])
  );
}

const prepared = new WeakMap<EncodedResource, Prepared>();

export function prepare(resource: EncodedResource): Prepared {
  const known = prepared.get(resource);
  if (known) return known;
  const any = Buffer.concat([textField(1, typeUrls[resource.kind]), bytesField(2, resource.bytes)]);
  const [whole, name] = [bytesField(2, any), textField(3, resource.name)];
  // The copy gets its own memory. Otherwise it would keep a whole block of Node's buffer pool alive.
  const delta = new Uint8Array(bytesField(2, Buffer.concat([textField(1, resource.version), whole, name])));
  const made = { delta, whole: delta.subarray(-name.length - whole.length, -name.length) };
  prepared.set(resource, made);
  return made;
}
