import type { SidecarDefinition } from "#core/mesh";
import { type AgentService, type ReadAccess, serviceQuery, type ServiceRegistration } from "#integrations/consul";
import type { MeshSnapshot } from "#integrations/envoy";
import { ConsulSource, type ConsulView, WatchSet } from "#mesh/consul";
import { sidecarId, type SidecarOptions, type SourceObserver } from "#mesh/source";
import { registrationOf } from "./registration.ts";
import type { NamedPort } from "./ports.ts";
import type { ProxyRole, RoleObserver } from "./role.ts";

/** The role of a sidecar: a proxy that belongs to a registered service instance. */
export class SidecarRole implements ProxyRole {
  readonly kind = "connect-proxy";
  readonly hasPort = true;
  readonly #options: SidecarOptions;
  #parent: AgentService;

  constructor(options: SidecarOptions, parent: AgentService) {
    this.#options = options;
    this.#parent = parent;
  }

  get proxyId(): string {
    return sidecarId(this.#options);
  }

  get service(): string {
    return this.#parent.Service;
  }

  get serviceId(): string {
    return this.#options.sidecarFor;
  }

  get name(): string {
    return `${this.#parent.Service}-sidecar-proxy`;
  }

  get readAccess(): ReadAccess {
    return this.#options.upstreams.length > 0 ? "nodes" : "nothing";
  }

  get namedPorts(): NamedPort[] {
    const { upstreams, exposedPaths, bindAddress } = this.#options;
    return [
      ...upstreams.map((each) => ({ address: each.bindAddress, port: each.bindPort, field: "-upstream" })),
      ...exposedPaths.map((each) => ({ address: bindAddress, port: each.listenerPort, field: "-proxy Expose" })),
    ];
  }

  get bindAddress(): string {
    return this.#options.bindAddress;
  }

  get bindPort(): number | undefined {
    return this.#options.bindPort;
  }

  registration(port: number, isReady: boolean): ServiceRegistration {
    return registrationOf(this.#options, this.#parent, port, isReady);
  }

  /** Watches the mesh, and also the service instance, whose address can change while the sidecar runs. */
  begin(consul: ConsulView, port: number, observer: RoleObserver): Disposable {
    const outages = asOneOutage(observer);
    let latest: MeshSnapshot | undefined;
    let isGone = false;
    const publish = (): void => {
      if (isGone) return observer.gone();
      if (latest?.kind === "connect-proxy")
        observer.changed({ ...latest, inbound: { ...latest.inbound, ...this.#localPlace } });
    };
    const parent = new WatchSet(consul.watches, outages, publish);
    parent.watchService("parent", serviceQuery(this.serviceId), (text) => {
      isGone = text === undefined;
      if (text !== undefined) this.#parent = JSON.parse(text) as AgentService;
    });
    const mesh = new ConsulSource(consul).watch(this.#definition(port), {
      ...outages,
      changed: (snapshot) => {
        latest = snapshot;
        publish();
      },
    });
    return { [Symbol.dispose]: () => [parent, mesh].forEach((watch) => watch[Symbol.dispose]()) };
  }

  get #localPlace(): Pick<SidecarDefinition, "localAddress" | "localPort"> {
    return { localAddress: this.#parent.Address || "127.0.0.1", localPort: this.#parent.Port };
  }

  #definition(port: number): SidecarDefinition {
    return { ...this.#options, ...this.#localPlace, kind: this.kind, id: this.proxyId, service: this.service, port };
  }
}

/** Reports the overlapping outages of several watches as one. */
function asOneOutage(observer: SourceObserver): Pick<SourceObserver, "degraded" | "recovered"> {
  let count = 0;
  return {
    degraded: (reason) => {
      if (count++ === 0) observer.degraded(reason);
    },
    recovered: () => {
      if (--count === 0) observer.recovered();
    },
  };
}
