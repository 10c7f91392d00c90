import type { TransportSocketJson } from "#envoy/envoy/config/core/v3/base";
import type { SecretJson } from "#envoy/envoy/extensions/transport_sockets/tls/v3/secret";
import type { ProxySnapshot } from "../snapshot.ts";
import { leafSecret, overAds, ROOTS_SECRET, typed } from "./common.ts";

/**
 * The TLS settings for both directions. Certificates are resources of their own (SDS), so a new certificate does not
 * replace the listeners and clusters that use it.
 */
function commonContext(service: string, alpn: readonly string[]): object {
  return {
    tlsParams: { tlsMinimumProtocolVersion: "TLSv1_2" },
    tlsCertificateSdsSecretConfigs: [{ name: leafSecret(service), sdsConfig: overAds }],
    ...(alpn.length > 0 && { alpnProtocols: alpn }),
  };
}

/**
 * The TLS settings for incoming connections. A client must present a certificate of the mesh; the intentions then
 * decide what it may do.
 */
export function downstreamTls(service: string, alpn: readonly string[]): TransportSocketJson {
  return {
    name: "tls",
    typedConfig: typed("envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext", {
      commonTlsContext: {
        ...commonContext(service, alpn),
        validationContextSdsSecretConfig: { name: ROOTS_SECRET, sdsConfig: overAds },
      },
      requireClientCertificate: true,
    }),
  };
}

/**
 * The TLS settings for outgoing connections. The server's certificate must contain one of the expected identities; any
 * other certificate of the mesh is refused.
 */
export function upstreamTls(
  service: string,
  { sni, uris, alpn }: { readonly sni: string; readonly uris: readonly string[]; readonly alpn: readonly string[] },
): TransportSocketJson {
  return {
    name: "tls",
    typedConfig: typed("envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext", {
      commonTlsContext: {
        ...commonContext(service, alpn),
        combinedValidationContext: {
          defaultValidationContext: {
            matchTypedSubjectAltNames: uris.map((uri) => ({ sanType: "URI", matcher: { exact: uri } })),
          },
          validationContextSdsSecretConfig: { name: ROOTS_SECRET, sdsConfig: overAds },
        },
      },
      sni,
    }),
  };
}

export function secretsOf({ service, leaf, roots }: Pick<ProxySnapshot, "service" | "leaf" | "roots">): SecretJson[] {
  return [
    {
      name: leafSecret(service),
      tlsCertificate: {
        certificateChain: { inlineString: leaf.certificatePem },
        privateKey: { inlineString: leaf.privateKeyPem.reveal("wire") },
      },
    },
    { name: ROOTS_SECRET, validationContext: { trustedCa: { inlineString: roots.map(withNewline).join("") } } },
  ];
}

function withNewline(pem: string): string {
  return pem.endsWith("\n") ? pem : `${pem}\n`;
}
