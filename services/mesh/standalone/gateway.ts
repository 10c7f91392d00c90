import type { GatewayDefinition } from "#core/mesh";
import type { ServiceRegistration, ReadAccess } from "#integrations/consul";
import type { GatewayOptions } from "#mesh/source";
import { ConsulSource, type ConsulView } from "#mesh/consul";
import { isEverywhere, ownCheck } from "./registration.ts";
import type { ProxyRole, RoleObserver } from "./role.ts";

/** The role of a gateway: a proxy at the edge of the mesh that belongs to no single service instance. */
export class GatewayRole implements ProxyRole {
  readonly kind: GatewayDefinition["kind"];
  readonly hasPort: boolean;
  /** Always empty: the ports of an ingress gateway are set by its configuration entry, which may change at any time. */
  readonly namedPorts = [];
  readonly #options: GatewayOptions;

  constructor(options: GatewayOptions) {
    this.#options = options;
    this.kind = `${options.kind}-gateway`;
    // An ingress gateway listens on the ports that its configuration entry names.
    this.hasPort = options.kind !== "ingress";
  }

  get proxyId(): string {
    return this.#options.proxyId;
  }

  get service(): string {
    return this.#options.service;
  }

  get serviceId(): string {
    return this.#options.proxyId;
  }

  get name(): string {
    return this.#options.service;
  }

  get readAccess(): ReadAccess {
    return this.#options.kind === "mesh" ? "everything" : "nodes";
  }

  get bindAddress(): string {
    return this.#options.bindAddress;
  }

  get bindPort(): number | undefined {
    return this.#options.bindPort;
  }

  registration(port: number, isReady: boolean): ServiceRegistration {
    const { proxyId, service, bindAddress, wan } = this.#options;
    const tagged = wan && { wan: { Address: wan.address, Port: wan.port } };
    return {
      Kind: this.kind,
      ID: proxyId,
      Name: service,
      Port: port,
      ...(!isEverywhere(bindAddress) && { Address: bindAddress }),
      ...(tagged && { TaggedAddresses: tagged }),
      Checks: [ownCheck(proxyId, isReady)],
    };
  }

  begin(consul: ConsulView, port: number, observer: RoleObserver): Disposable {
    const { proxyId: id, service, bindAddress, gatewayService } = this.#options;
    return new ConsulSource(consul).watch(
      { kind: this.kind, id, service, bindAddress, port, gatewayService },
      observer,
    );
  }
}
