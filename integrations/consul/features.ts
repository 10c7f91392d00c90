/**
 * The features of a version of Consul. Older agents refuse fields and endpoints that they do not know, so Drover does
 * not use them there.
 */
export interface Features {
  readonly version: string;
  readonly isEnterprise: boolean;
  /** The registration fields `Proxy.Mode` and `Proxy.TransparentProxy`, since Consul 1.10. */
  readonly transparentProxy: boolean;
  /** Upstreams and services on Unix sockets, since Consul 1.10. */
  readonly socketPaths: boolean;
  /** `service-intentions` entries with HTTP permissions, since Consul 1.9. */
  readonly serviceIntentions: boolean;
  /** `UpstreamConfig` in service-defaults, since Consul 1.9. */
  readonly upstreamConfig: boolean;
  /** `LoadBalancer` in service-resolver, since Consul 1.9. */
  readonly loadBalancer: boolean;
  /** Changes of headers in splits and routes, since Consul 1.11. */
  readonly headerChanges: boolean;
  /** The `mesh` configuration entry, since Consul 1.10. */
  readonly meshEntry: boolean;
  /** Upstreams in peered clusters, since Consul 1.13. */
  readonly peering: boolean;
  /**
   * Newer fields of checks, such as `FailuresBeforeWarning`, `DisableRedirects` and `TLSServerName`; Consul 1.12 has
   * them all.
   */
  readonly newerChecks: boolean;
}

/**
 * Returns the features of a version. If the version is unknown (a development build, or a token that may not read
 * `agent/self`), the oldest one is assumed, because every agent accepts its fields.
 */
export function featuresOf(version: string, isEnterprise = false): Features {
  const since = (minor: number): boolean => isAtLeast(version, minor);
  return {
    version,
    isEnterprise,
    transparentProxy: since(10),
    socketPaths: since(10),
    serviceIntentions: since(9),
    upstreamConfig: since(9),
    loadBalancer: since(9),
    headerChanges: since(11),
    meshEntry: since(10),
    peering: since(13),
    newerChecks: since(12),
  };
}

export function isAtLeast(version: string, minor: number): boolean {
  const match = /^v?(\d+)\.(\d+)/.exec(version);
  if (!match) return false;
  return Number(match[1]) > 1 || (Number(match[1]) === 1 && Number(match[2]) >= minor);
}
