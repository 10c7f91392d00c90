import { fitsPattern, patternMaker } from "#core/discovery";
import { mayRunTasks } from "#core/keyring";
import type { MeshTopic, Service } from "#core/model";
import type { Store } from "#core/store";
import { servedServices } from "./catalogue.ts";
import { Entries } from "./entries.ts";
import type { SubjectName } from "./subjects.ts";

/**
 * The topics that belong to no namespace, and that every proxy may need. A node learns the ID of a deployment, which
 * names a split, from the instances that its proxies call. Those may be in Consul.
 */
const COMMON_TOPICS: readonly MeshTopic[] = ["roots", "regions", "gateways", "split"];
/** The topics that a caller needs about a service of another namespace. */
const CALLER_TOPICS: readonly MeshTopic[] = ["chain", "proxies", "endpoints", "health"];

/** Says what a node may do in the mesh. All rights come from the services of its unfinished allocations. */
export class NodeRights {
  readonly #store: Store;
  /** The node's services that are part of the native mesh, with the slots of their allocations, by namespace. */
  readonly #services = new Map<string, { readonly service: Service; readonly slot: number }[]>();
  /** The namespaces that the upstreams of those services refer to. */
  readonly #called = new Set<string>();
  #hasMeshGateway = false;

  constructor(store: Store, nodeId: string) {
    this.#store = store;
    const { allocations, nodes } = store;
    for (const slot of allocations.ofNode(nodes.slotOf(nodeId)).filter((each) => mayRunTasks(store, each))) {
      const { job, group } = allocations.versionAt(slot);
      for (const service of group.services ?? [])
        if (service.provider === "nomad" && service.connect) this.#add(job.namespace, service, slot);
    }
  }

  mayRead({ topic, namespace, region }: SubjectName): boolean {
    // A subject uses up the time of the namespace that it names, so these topics must not name one.
    if (COMMON_TOPICS.includes(topic)) return namespace === "";
    if (topic === "exported-services" || topic === "exported-subsets") return namespace === "" && this.#hasMeshGateway;
    if (this.#services.has(namespace)) return true;
    if (topic === "endpoints" && !region && this.#hasMeshGateway) return true;
    return CALLER_TOPICS.includes(topic) && this.#called.has(namespace);
  }

  /** Whether the node may have the certificate of a service, because it runs the service or a gateway in front of it. */
  mayActAs(namespace: string, name: string): boolean {
    return (this.#services.get(namespace) ?? []).some(
      ({ service, slot }) => this.#mayBeNamed(service, slot, name) || this.#terminates(namespace, service, name),
    );
  }

  #mayBeNamed(service: Service, slot: number, name: string): boolean {
    if (!service.name.includes("${")) return service.name === name;
    const { allocations, nodes } = this.#store;
    const { job, group } = allocations.versionAt(slot);
    return fitsPattern(patternMaker(job, group)(service.name), name, {
      allocId: allocations.idAt(slot),
      nameIndex: allocations.columns.nameIndex.get(slot),
      nodeId: nodes.idAt(allocations.columns.node.get(slot)),
    });
  }

  #terminates(namespace: string, { name: gateway, connect }: Service, name: string): boolean {
    if (!connect?.gateway?.terminating) return false;
    const served = servedServices(this.#store, new Entries(this.#store, namespace), "terminating-gateway", gateway);
    return served.value.some((each) => each.Service.Name === name);
  }

  #add(namespace: string, service: Service, slot: number): void {
    const services = this.#services.get(namespace) ?? [];
    services.push({ service, slot });
    this.#services.set(namespace, services);
    if (namespace === "default" && service.connect?.gateway?.mesh) this.#hasMeshGateway = true;
    for (const upstream of service.connect?.sidecarService?.proxy?.upstreams ?? [])
      if (upstream.destinationNamespace !== "") this.#called.add(upstream.destinationNamespace);
  }
}
