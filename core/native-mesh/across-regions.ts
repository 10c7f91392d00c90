/** The subjects that mesh gateways and other regions need. */
import { ownMember } from "#core/base";
import type { HealthRow } from "#core/mesh";
import type { MeshSubject, MeshTopic } from "#core/model";
import { rowKey, type Store, watchKey } from "#core/store";
import { splitHostAndPort } from "#core/values";
import { isInMesh, meshGatewaysOf, proxiesOf, type Watched } from "./catalogue.ts";
import { Entries } from "./entries.ts";
import type { EntryOf } from "./entry.ts";
import { instanceFilter } from "./instance-filter.ts";

/** A service, or a subset of one, that other regions can reach through the mesh gateways. */
export interface ExportedTarget {
  readonly Namespace: string;
  readonly Name: string;
  readonly Subset: string;
}

/** Another region whose certificates this one accepts. */
export interface TrustedRegion {
  readonly Name: string;
  readonly Roots: readonly string[];
}

type Named = Pick<MeshSubject, "topic" | "namespace" | "name" | "detail">;

/** The limit for the exported services, and also for their subsets. The node of a gateway follows all of them. */
const EXPORTS_MAX = 2_500;
/** The maximum length of a list of addresses. It must fit into a log entry of the region that copies it. */
const ADDRESSES_MAX = 1_024;
const REGION_TOPICS: readonly MeshTopic[] = ["authority", "gateways"];
const SERVICE_TOPICS: readonly MeshTopic[] = ["endpoints", "health"];

/** Whether a subject is one that regions give to each other. */
export function isSharedSubject({ topic, namespace, name, detail }: Named): boolean {
  const parts = [namespace, name, detail];
  // The content of these topics does not depend on a name, so each name would only add another copy of it.
  if (REGION_TOPICS.includes(topic)) return parts.every((part) => part === "");
  return SERVICE_TOPICS.includes(topic) && namespace !== "" && parts.every((part) => /^[\w-]{0,128}$/.test(part));
}

export function trustedRegions({ mesh }: Store): Watched<TrustedRegion[]> {
  const regions = [...mesh.copies.rows.values(rowKey("authority", ""))].map(({ subject, json }) => ({
    Name: subject.region,
    Roots: JSON.parse(json) as string[],
  }));
  return { value: regions.filter((each) => each.Roots.length > 0), watch: [watchKey.row("mesh_copies", "authority")] };
}

export function ownRoots({ mesh }: Store): Watched<string[]> {
  const value = (mesh.authority.row?.roots ?? []).map(({ rootCert }) => rootCert);
  return { value, watch: [watchKey.table("mesh_authority")] };
}

export function gatewayRows(store: Store, region: string): Watched<HealthRow[]> {
  const { value, watch } = meshGatewaysOf(store);
  const rows = value.map(({ address, port, weight, wan }) => {
    const row = rowAt(address, port, weight);
    if (wan === "") return row;
    return { ...row, Service: { ...row.Service, TaggedAddresses: { wan: splitHostAndPort(wan, port) } } };
  });
  const problem = rows.length === 0 ? `no mesh gateway runs in region ${region}; run a job with one there` : undefined;
  // The order of the slots differs between servers, and must not change the version of the subject.
  const placeOf = ({ Service: service }: HealthRow): string => `${service.Address} ${service.Port}`;
  const sorted = rows.toSorted((left, right) => (placeOf(left) < placeOf(right) ? -1 : 1));
  return { value: sorted.slice(0, ADDRESSES_MAX), watch, problem };
}

/** Returns the healthy instances of a service, or of one of the subsets that this region defines for it. */
export function endpointRows(store: Store, subject: Named, region: string): Watched<HealthRow[]> {
  const { namespace, name, detail: subset } = subject;
  const entries = new Entries(store, namespace);
  const definition = subset === "" ? {} : ownMember(entries.get("service-resolver", name)?.Subsets ?? {}, subset);
  const selects = definition && instanceFilter(definition.Filter ?? "");
  if (!selects?.ok) {
    const problem = `region ${region} has no subset ${subset} of ${name}; write its service-resolver entry there too`;
    return { value: [], watch: entries.watchKeys, problem };
  }
  const { value, watch, problem } = proxiesOf(store, namespace, name, selects.value);
  const healthy = value.filter(({ checks }) => checks?.every(({ status }) => status === "passing"));
  return {
    value: healthy
      .slice(0, ADDRESSES_MAX)
      .map(({ service }) => rowAt(service.address, service.port, service.weights.passing)),
    watch: [...watch, ...entries.watchKeys],
    problem,
  };
}

/**
 * Returns one row without an address if the mesh gateways lead to a healthy instance, and otherwise none. Callers that
 * use gateways need no more, and the other region need not write to its log whenever an instance comes or goes.
 */
export function healthRows(store: Store, subject: Named, region: string): Watched<HealthRow[]> {
  const [endpoints, gateways] = [endpointRows(store, subject, region), gatewayRows(store, region)];
  return {
    value: endpoints.value.length > 0 && gateways.value.length > 0 ? [rowAt("", 0, 1)] : [],
    watch: [...endpoints.watch, ...gateways.watch],
    problem: endpoints.problem ?? gateways.problem,
  };
}

export function exportedServices(store: Store): Watched<ExportedTarget[]> {
  const targets = [...store.services.all()]
    .filter(({ namespace, name }) => isInMesh(store, namespace, name))
    .map(({ namespace, name }) => ({ Namespace: namespace, Name: name, Subset: "" }));
  return { value: fairPart(targets), watch: [watchKey.meshRolesEverywhere, watchKey.table("mesh_entries")] };
}

/** The subsets are a subject of their own, so that their entries are not read again whenever a service appears. */
export function exportedSubsets({ mesh }: Store): Watched<ExportedTarget[]> {
  const resolvers = [...mesh.entries.values()].filter(({ kind }) => kind === "service-resolver");
  const targets = resolvers.flatMap(({ namespace, name, json }) => {
    const { Subsets: subsets = {} } = JSON.parse(json) as EntryOf<"service-resolver">;
    return Object.keys(subsets).map((subset) => ({ Namespace: namespace, Name: name, Subset: subset }));
  });
  return { value: fairPart(targets), watch: [watchKey.table("mesh_entries")] };
}

/** Shortens a list to `EXPORTS_MAX`, by dropping targets of the namespaces that have the most. */
function fairPart(targets: readonly ExportedTarget[]): ExportedTarget[] {
  const counts = new Map<string, number>();
  const ranked = targets.map((target) => {
    const rank = counts.get(target.Namespace) ?? 0;
    counts.set(target.Namespace, rank + 1);
    return { target, rank };
  });
  const kept = ranked.toSorted((left, right) => left.rank - right.rank).slice(0, EXPORTS_MAX);
  return kept.map(({ target }) => target);
}

/** Returns a healthy instance in Consul's form, without the names and labels that a proxy does not need. */
function rowAt(address: string, port: number, weight: number): HealthRow {
  return {
    Node: { Node: "", Address: "", Datacenter: "" },
    Service: { ID: "", Service: "", Address: address, Port: port, Weights: { Passing: weight, Warning: weight } },
    Checks: [],
  };
}
