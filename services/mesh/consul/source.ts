import type { ProxyDefinition } from "#core/mesh";
import type { MeshSource, SourceObserver } from "#mesh/source";
import { IngressSource } from "./ingress.ts";
import { MeshGatewaySource } from "./mesh-gateway.ts";
import { SidecarSource } from "./sidecar.ts";
import { TerminatingSource } from "./terminating.ts";
import type { ConsulView } from "./watch-set.ts";

/** Builds the snapshots of proxies from the answers to blocking queries. */
export class ConsulSource implements MeshSource {
  readonly #consul: ConsulView;

  constructor(consul: ConsulView) {
    this.#consul = consul;
  }

  watch(proxy: ProxyDefinition, observer: SourceObserver): Disposable {
    switch (proxy.kind) {
      case "connect-proxy":
        return new SidecarSource(this.#consul, proxy, observer);
      case "ingress-gateway":
        return new IngressSource(this.#consul, proxy, observer);
      case "terminating-gateway":
        return new TerminatingSource(this.#consul, proxy, observer);
      case "mesh-gateway":
        return new MeshGatewaySource(this.#consul, proxy, observer);
    }
  }
}
