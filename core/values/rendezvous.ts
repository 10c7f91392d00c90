import { utf8Encode } from "#core/base";

/** The fields of a service registration that determine its weight. */
interface Weighable {
  readonly port: number;
  readonly allocId: string;
  readonly id: string;
  readonly namespace: string;
  readonly address: string;
  readonly serviceName: string;
  readonly tags: readonly string[] | null;
}

/**
 * Chooses instances by rendezvous hashing: each instance is hashed together with the caller's key, and those with the
 * lowest hashes are chosen. When instances come or go, few callers have to switch. Nomad agents choose the same
 * instances for the same key; docs/decisions/0060-template-language.md explains how their rule was found.
 */
export function chooseInstances<T extends Weighable>(
  instances: Iterable<T>,
  { count, key }: { readonly count: number; readonly key: string },
  sha256Hex: (bytes: Uint8Array) => string,
): T[] {
  const weighed = [...instances].map((instance) => ({ instance, weight: sha256Hex(bytesOf(instance, key)) }));
  weighed.sort((left, right) => (left.weight < right.weight ? -1 : left.weight > right.weight ? 1 : 0));
  return weighed.slice(0, count).map(({ instance }) => instance);
}

/** Returns the port as a 64-bit big-endian integer, followed by the other fields and the key. */
function bytesOf({ port, allocId, id, namespace, address, serviceName, tags }: Weighable, key: string): Uint8Array {
  const texts = utf8Encode([allocId, id, namespace, address, serviceName, ...(tags ?? []), key].join(""));
  const bytes = new Uint8Array(8 + texts.length);
  new DataView(bytes.buffer).setBigInt64(0, BigInt(port));
  bytes.set(texts, 8);
  return bytes;
}
