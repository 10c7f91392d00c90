import { Encoder, type Resource } from "#integrations/envoy";

/**
 * Computes the version of a resource from the content that Envoy shows for it. Returns undefined if that content cannot
 * have come from Drover.
 */
export function contentVersion(kind: Resource["kind"], name: string, config: unknown): string | undefined {
  const { "@type": _type, ...json } = config as Readonly<Record<string, unknown>>;
  const encoded = new Encoder().encode({ kind, name, json });
  return encoded.ok ? encoded.value.version : undefined;
}
