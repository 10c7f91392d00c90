import type { Failure } from "#core/base";
import type { ProxyDefinition } from "#core/mesh";
import type { MeshSnapshot } from "#integrations/envoy";

/**
 * A provider of the mesh, as one identity sees it. A source is created with the credentials of that identity, and
 * delivers only the certificates that these credentials give access to.
 */
export interface MeshSource {
  /** Delivers the snapshots of a proxy until the result is disposed. The observer is never called synchronously. */
  watch(proxy: ProxyDefinition, observer: SourceObserver): Disposable;
}

export interface SourceObserver {
  /** Receives the first snapshot when all its data has arrived, and another one after each change. */
  changed(snapshot: MeshSnapshot): void;
  /** Called when the provider is unreachable or refuses a request. The last snapshot stays in force. */
  degraded(reason: Failure): void;
  recovered(): void;
}
