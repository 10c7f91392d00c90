/** Derives the catalogue of the mesh from the services that allocations offer. */
import { ANY_SOURCE, coversSource, isHiddenByTrial, MESH_GATEWAY, TRIAL_CHECK } from "#core/mesh";
import type { MeshEndpoint, MeshInstance, RegisteredService } from "#core/model";
import { rowKey, servicesAt, type Store, type WatchKey, watchKey } from "#core/store";
import type { Entries } from "./entries.ts";
import type { Selection } from "./instance-filter.ts";
import { intentionsFor } from "./intentions.ts";

/** A result, with the keys to watch in order to learn that it may have changed. */
export interface Watched<T> {
  readonly value: T;
  readonly watch: readonly WatchKey[];
  /** Says why the result is empty, if users can do something about it. */
  readonly problem?: string | undefined;
}

/** A service behind a gateway, in the form of Consul's `GET /v1/catalog/gateway-services/:gateway`. */
export interface ServedService {
  readonly Service: { readonly Name: string };
  readonly GatewayKind: string;
  readonly Port?: number;
  readonly Protocol?: string;
  readonly Hosts?: readonly string[];
  readonly CAFile?: string;
  readonly CertFile?: string;
  readonly KeyFile?: string;
  readonly SNI?: string;
}

/** The part that an instance plays in the mesh. */
type Role = MeshEndpoint["kind"] | "outsider";

/** The maximum number of services that a transparent proxy reaches without naming them as upstreams. */
const DESTINATIONS_MAX = 256;
const SERVICES = "service_registrations";

/**
 * Returns the places at which the mesh reaches a service: its sidecars, and the terminating gateways that serve it. A
 * gateway selects the subset itself, so `selects` does not apply to it.
 */
export function proxiesOf(store: Store, namespace: string, name: string, selects: Selection): Watched<MeshInstance[]> {
  const gateways = terminatingGatewaysOf(store, namespace, name);
  const { value, problem } = selects(instancesWith("proxy", store, namespace, name));
  return {
    problem,
    value: [...value, ...gateways.flatMap((gateway) => instancesWith("terminating", store, namespace, gateway))],
    watch: [
      watchKey.row("mesh_entries", "terminating-gateway", namespace),
      ...[name, ...gateways].map((each) => watchKey.row(SERVICES, each, namespace)),
    ],
  };
}

/** Whether a registered service has sidecars, or a terminating gateway that serves it. */
export function isInMesh(store: Store, namespace: string, name: string): boolean {
  return (
    store.services.meshRoleOf(namespace, name) === "proxy" || terminatingGatewaysOf(store, namespace, name).length > 0
  );
}

function terminatingGatewaysOf(store: Store, namespace: string, name: string): string[] {
  const names = [name, ...(store.services.meshRoleOf(namespace, name) === "outsider" ? ["*"] : [])];
  const referrers = names.flatMap((each) => [...store.mesh.referringTo(namespace, each)]);
  return [...new Set(referrers.filter(({ kind }) => kind === "terminating-gateway").map((each) => each.name))];
}

/** Returns the mesh gateways of the region that can take connections. */
export function meshGatewaysOf(store: Store): Watched<MeshEndpoint[]> {
  const { allocations, services } = store;
  const value = [...(services.get("default", MESH_GATEWAY)?.slots ?? [])].flatMap((slot) =>
    servicesAt(allocations, slot).flatMap((each) =>
      each.mesh?.kind === "mesh" && isReady(store, slot, each) ? [each.mesh] : [],
    ),
  );
  return { value, watch: [watchKey.row(SERVICES, MESH_GATEWAY, "default")] };
}

/** Returns the instances of a service that are outside the mesh, which a terminating gateway calls. */
export function outsidersOf(
  store: Store,
  namespace: string,
  name: string,
  selects: Selection,
): Watched<MeshInstance[]> {
  const selected = selects(instancesWith("outsider", store, namespace, name));
  return { ...selected, watch: [watchKey.row(SERVICES, name, namespace)] };
}

/** Returns the services behind a gateway. A wildcard stands for the registered services that suit the gateway. */
export function servedServices(
  store: Store,
  entries: Entries,
  kind: string,
  gateway: string,
): Watched<ServedService[]> {
  const watch: WatchKey[] = [];
  const expand = (written: string, named: readonly { Name: string }[], role: Role): string[] => {
    if (written !== "*") return [written];
    watch.push(watchKey.meshRoles(entries.namespace));
    const all = [...store.services.all(entries.namespace)].map(({ name }) => name);
    return all.filter(
      (name) =>
        !named.some((each) => each.Name === name) && store.services.meshRoleOf(entries.namespace, name) === role,
    );
  };
  const listeners = kind === "ingress-gateway" ? entries.get(kind, gateway)?.Listeners : undefined;
  const terminated = kind === "terminating-gateway" ? entries.get(kind, gateway)?.Services : undefined;
  const value = [
    ...(listeners ?? []).flatMap(({ Port: port, Protocol: protocol = "tcp", Services: services }) =>
      services.flatMap(({ Name: written, Hosts: hosts = [] }) =>
        expand(written, services, "proxy")
          .filter((name) => entries.protocolOf(name) === protocol)
          .map((name) => ({
            Service: { Name: name },
            GatewayKind: kind,
            Port: port,
            Protocol: protocol,
            Hosts: hosts,
          })),
      ),
    ),
    ...(terminated ?? []).flatMap(({ Name: written, ...tls }, _, services) =>
      expand(written, services, "outsider").map((name) => ({ Service: { Name: name }, GatewayKind: kind, ...tls })),
    ),
  ];
  return { value, watch: [...watch, ...entries.watchKeys] };
}

/** Returns the services of its own namespace that a caller may call. A transparent proxy gets routes for them. */
export function destinationsFor(store: Store, entries: Entries, caller: string): Watched<string[]> {
  const { namespace } = entries;
  const source = { SourceNS: namespace, SourceName: caller };
  const mayCall = (name: string): boolean => {
    const deciding = intentionsFor(entries, name).find((intention) => coversSource(intention, source));
    return deciding !== undefined && deciding.Action !== "deny";
  };
  const named = [...store.mesh.entries.values(rowKey(namespace, "service-intentions", ""))];
  const registered = mayCall(ANY_SOURCE) ? [...store.services.all(namespace)] : undefined;
  const members = (registered ?? []).filter(({ name }) => store.services.meshRoleOf(namespace, name) === "proxy");
  const names = new Set([...named, ...members].map(({ name }) => name));
  return {
    value: [...names].filter((name) => name !== ANY_SOURCE && mayCall(name)).slice(0, DESTINATIONS_MAX),
    watch: [
      watchKey.row("mesh_entries", "service-intentions", namespace),
      ...(registered ? [watchKey.meshRoles(namespace)] : []),
    ],
  };
}

function roleOf({ mesh }: RegisteredService): Role {
  return mesh?.kind ?? "outsider";
}

function instancesWith(role: Role, store: Store, namespace: string, name: string): MeshInstance[] {
  const instances = [...(store.services.get(namespace, name)?.slots ?? [])].flatMap((slot) =>
    servicesAt(store.allocations, slot)
      .filter((service) => service.name === name && roleOf(service) === role)
      .map((service) => instanceOf(store, slot, service)),
  );
  return instances.toSorted((left, right) => (left.service.id < right.service.id ? -1 : 1));
}

function isReady({ allocations }: Store, slot: number, { notReady }: RegisteredService): boolean {
  return !notReady && allocations.clientAt(slot) !== "unknown";
}

function instanceOf(store: Store, slot: number, service: RegisteredService): MeshInstance {
  const { allocations, nodes } = store;
  const nodeSlot = allocations.columns.node.get(slot);
  const { name = "", datacenter = "" } = nodes.at(nodeSlot) ?? {};
  const { address, port, tags, meta, weight }: Omit<MeshEndpoint, "kind" | "wan"> = service.mesh ?? {
    ...service,
    meta: null,
    weight: 1,
  };
  return {
    node: { id: nodes.idAt(nodeSlot), node: name, datacenter },
    service: {
      id: `${allocations.idAt(slot)}-${service.key}`,
      service: service.name,
      address,
      port,
      tags: tags ?? [],
      meta: meta ?? {},
      weights: { passing: weight, warning: weight },
    },
    checks: [
      { checkId: "ready", status: isReady(store, slot, service) ? "passing" : "critical" },
      ...(isHiddenByTrial(meta) ? [{ checkId: TRIAL_CHECK, status: "critical" } as const] : []),
    ],
  };
}
