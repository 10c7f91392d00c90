import { err, ok, type Result } from "#core/base";
import { MeshInstance, type MeshSubject, MeshTrust } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import {
  endpointRows,
  exportedServices,
  exportedSubsets,
  gatewayRows,
  healthRows,
  ownRoots,
  trustedRegions,
} from "./across-regions.ts";
import { destinationsFor, outsidersOf, proxiesOf, servedServices, type Watched } from "./catalogue.ts";
import { compileChain } from "./compile-chain.ts";
import { Entries } from "./entries.ts";
import { parseEntryKind } from "./entry.ts";
import { instanceFilter } from "./instance-filter.ts";
import { intentionsFor } from "./intentions.ts";
import { trafficSplitsOf } from "./traffic-split.ts";

/**
 * All regions use this trust domain, and identities name their region. Two regions therefore need only each other's
 * root certificates in order to trust each other.
 */
export const TRUST_DOMAIN = "mesh.drover";

export type SubjectName = Omit<MeshSubject, "version" | "region"> & { readonly region?: string };

export function subjectKey({ topic, namespace, name, detail, region = "" }: SubjectName): string {
  return JSON.stringify([topic, namespace, name, detail, region]);
}

/** Returns the current content of a subject as JSON, in the format that Consul uses for the same data. */
export function readSubject(store: Store, subject: SubjectName, region: string): Result<Watched<string>> {
  const { topic, name, detail } = subject;
  const entries = new Entries(store, subject.namespace);
  const fromEntries = (value: unknown): Result<Watched<string>> => asJson({ value, watch: entries.watchKeys });
  switch (topic) {
    case "roots": {
      const trust = { trustDomain: TRUST_DOMAIN, roots: store.mesh.authority.row?.roots ?? [] };
      return ok({ value: encodeJson(MeshTrust, trust), watch: [watchKey.table("mesh_authority")] });
    }
    case "entry": {
      const kind = parseEntryKind(detail);
      return kind.ok ? fromEntries(entries.get(kind.value, name)) : kind;
    }
    case "intentions":
      return fromEntries(intentionsFor(entries, name));
    case "chain": {
      const place = { trustDomain: TRUST_DOMAIN, datacenter: region, targetDatacenter: detail || region };
      const chain = compileChain(entries, name, place);
      return chain.ok ? fromEntries(chain.value) : chain;
    }
    case "proxies":
    case "instances":
      return readInstances(store, subject);
    case "gateway-services":
      return asJson(servedServices(store, entries, detail, name));
    case "destinations":
      return asJson(destinationsFor(store, entries, name));
    case "regions":
      return asJson(trustedRegions(store));
    case "exported-services":
      return asJson(exportedServices(store));
    case "exported-subsets":
      return asJson(exportedSubsets(store));
    case "authority":
      return asJson(ownRoots(store));
    case "gateways":
      return asJson(gatewayRows(store, region));
    case "endpoints":
      return asJson(endpointRows(store, subject, region));
    case "health":
      return asJson(healthRows(store, subject, region));
    case "split":
      return asJson({ value: trafficSplitsOf(store, name), watch: [watchKey.row("deployments", name)] });
    default:
      return err("not_built", `this server does not know the topic ${JSON.stringify(topic)}`, {
        hint: "upgrade the servers before the nodes",
      });
  }
}

function asJson(watched: Watched<unknown>): Result<Watched<string>> {
  return ok({ ...watched, value: JSON.stringify(watched.value ?? null) });
}

function readInstances(store: Store, { topic, namespace, name, detail }: SubjectName): Result<Watched<string>> {
  const selects = instanceFilter(detail);
  if (!selects.ok) return selects;
  const found = (topic === "proxies" ? proxiesOf : outsidersOf)(store, namespace, name, selects.value);
  return ok({ ...found, value: `[${found.value.map((each) => encodeJson(MeshInstance, each)).join(",")}]` });
}
