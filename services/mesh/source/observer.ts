import type { Failure } from "#core/base";
import type { Resource } from "#integrations/envoy";

/** The port, datacenter and default policy with which a proxy runs. */
export interface Place {
  /** The port of the proxy, or 0 if it has none of its own. */
  readonly port: number;
  readonly datacenter: string;
  /**
   * Whether calls are allowed if no intention matches. It is used only if Consul's answers contain no default policy.
   */
  readonly defaultAllow: boolean;
}

export interface RoleObserver {
  /** Receives the complete configuration for Envoy whenever it changes. */
  changed(resources: readonly Resource[]): void;
  /** Called when the service that the proxy belongs to no longer exists. */
  gone(): void;
  degraded(reason: Failure): void;
  recovered(): void;
}
