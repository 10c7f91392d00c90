import { failure, FailureError } from "#core/base";

/** The memory that a name needs in addition to its characters. This also limits the number of short names. */
const NAME_OVERHEAD_BYTES = 128;
/**
 * Every client may use this much. After a restart of the control plane, an Envoy names all resources of its earlier
 * configuration, which may have had thousands of upstreams more than the current one.
 */
const BASE_BYTES = 4 * 1024 * 1024;
/** This leaves room for a resource and its replacement, and for a request that names a resource twice. */
const RESOURCE_BYTES = 768;

/** An allowance limits how much a client may say about its resources, in the unit of `bytesOfName`. */
export interface Allowance {
  /** The limit for one request, which concerns only one type of resource. */
  readonly requestBytes: number;
  /** The limit for all names that a stream remembers. */
  readonly streamBytes: number;
}

export const baseAllowance: Allowance = { requestBytes: BASE_BYTES, streamBytes: BASE_BYTES };

/** An allowance never shrinks, because Envoy still names removed resources until it has learnt of their removal. */
export function allowanceFor(
  resources: Readonly<Record<string, ReadonlyMap<string, unknown>>>,
  before: Allowance,
): Allowance {
  const sizes = Object.values(resources).map(({ size }) => size * RESOURCE_BYTES);
  return {
    requestBytes: Math.max(before.requestBytes, BASE_BYTES + Math.max(...sizes)),
    streamBytes: Math.max(
      before.streamBytes,
      sizes.reduce((sum, size) => sum + size, BASE_BYTES),
    ),
  };
}

export function bytesOfName(name: string): number {
  return NAME_OVERHEAD_BYTES + name.length;
}

export function bytesOfNames(names: Iterable<string>): number {
  let bytes = 0;
  for (const name of names) bytes += bytesOfName(name);
  return bytes;
}

export function demandWithin(bytes: number, bytesMax: number, complaint: string): void {
  if (bytes > bytesMax) throw new FailureError(failure("too_large", complaint));
}
