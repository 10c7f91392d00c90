import type {
  ChainTarget,
  DiscoveryChain,
  GatewayDefinition,
  HealthRow,
  Intention,
  ProxyDefinition,
  SidecarDefinition,
  UpstreamOption,
} from "#core/mesh";
import type { MeshTopic } from "#core/model";
import {
  type EntryKind,
  type EntryOf,
  type ExportedTarget,
  type ServedService,
  type SubjectName,
  type TrafficSplit,
  TRUST_DOMAIN,
  type TrustedRegion,
} from "#core/native-mesh";
import {
  type Certificate,
  gatewayDatacenter,
  type MeshSnapshot,
  type TerminatedService,
  throughGateways,
  type Upstream,
} from "#integrations/envoy";
import {
  type Called,
  type Caller,
  chainKey,
  type Chains,
  inboundOf,
  type InboundPart,
  ingressListeners,
  outboundOf,
  type OutboundPart,
  type ProxyFacts,
  settingsOf,
  upstreamOf,
  withGatewayMode,
} from "#mesh/source";
import { ROOTS, type Roots } from "./leaves.ts";

/** The content of a subject, by its topic. */
export interface Contents {
  readonly roots: Roots;
  readonly entry: object | null;
  readonly intentions: readonly Intention[];
  readonly chain: DiscoveryChain;
  readonly proxies: readonly HealthRow[];
  readonly instances: readonly HealthRow[];
  readonly "gateway-services": readonly ServedService[];
  readonly destinations: readonly string[];
  readonly regions: readonly TrustedRegion[];
  readonly "exported-services": readonly ExportedTarget[];
  readonly "exported-subsets": readonly ExportedTarget[];
  readonly authority: readonly string[];
  readonly gateways: readonly HealthRow[];
  readonly endpoints: readonly HealthRow[];
  readonly health: readonly HealthRow[];
  readonly split: readonly TrafficSplit[];
}

/** Reads the state of the mesh for one proxy. A value is undefined until it has arrived. */
export interface MeshReader {
  readonly namespace: string;
  readonly region: string;
  read<T extends MeshTopic>(subject: SubjectName & { readonly topic: T }): Contents[T] | undefined;
  leaf(service: string): Certificate | undefined;
  /** Returns the result of `nativeInbound`, which is built again only if something that it has read has changed. */
  inbound(proxy: SidecarDefinition): InboundPart | undefined;
  /** Returns the result of `nativeOutbound` in the same way. Proxies that call the same upstreams share it. */
  outbound(caller: Caller): OutboundPart | undefined;
  /** Returns the result of `nativeUpstream` in the same way. Proxies that pass the same arguments share it. */
  upstream(caller: string | undefined, option: UpstreamOption): Upstream | undefined;
}

/**
 * Builds the snapshot of a proxy, or returns undefined while data is missing. It reads as much as it can before it
 * gives up, so that the missing values are requested together.
 */
export function nativeSnapshot(proxy: ProxyDefinition, reader: MeshReader): MeshSnapshot | undefined {
  switch (proxy.kind) {
    case "connect-proxy":
      return sidecarSnapshot(proxy, reader);
    case "ingress-gateway":
      return ingressSnapshot(proxy, reader);
    case "terminating-gateway":
      return terminatingSnapshot(proxy, reader);
    case "mesh-gateway":
      return meshGatewaySnapshot(proxy, reader);
  }
}

function sidecarSnapshot(proxy: SidecarDefinition, reader: MeshReader): MeshSnapshot | undefined {
  const [inbound, outbound] = [reader.inbound(proxy), reader.outbound(proxy)];
  return inbound && outbound && { kind: "connect-proxy", ...inbound, ...outbound };
}

export function nativeOutbound(caller: Caller, reader: MeshReader): OutboundPart | undefined {
  const destinations = caller.outboundPort === undefined ? [] : readOwn(reader, "destinations", caller.service);
  const serviceDefaults = entryOf(reader, "service-defaults", caller.service);
  // Most services have no settings for their upstreams, and can therefore share them with each other.
  const owner = serviceDefaults?.UpstreamConfig ? caller.service : undefined;
  let isComplete = destinations !== undefined && serviceDefaults !== undefined;
  const outbound = outboundOf(caller, destinations ?? [], (option) => {
    const upstream = reader.upstream(owner, option);
    isComplete &&= upstream !== undefined;
    return upstream;
  });
  return isComplete ? outbound : undefined;
}

export function nativeInbound(proxy: SidecarDefinition, reader: MeshReader): InboundPart | undefined {
  const [roots, own] = [rootsOf(reader), serviceFacts(proxy.service, reader)];
  const place = { datacenter: reader.region, defaultAllow: false };
  return roots && own && inboundOf(proxy, { ...own, roots, defaultPolicy: undefined }, place);
}

/** `caller` names the service whose service-defaults apply to the upstream, if any do. */
export function nativeUpstream(
  caller: string | undefined,
  option: UpstreamOption,
  reader: MeshReader,
): Upstream | undefined {
  const chains = chainsOf([option], reader);
  const serviceDefaults = caller === undefined ? null : entryOf(reader, "service-defaults", caller);
  return chains && serviceDefaults !== undefined ? upstreamOf(option, { chains, serviceDefaults }) : undefined;
}

function ingressSnapshot(
  { kind, service, bindAddress }: GatewayDefinition,
  reader: MeshReader,
): MeshSnapshot | undefined {
  const [common, leaf] = [gatewayCommon(reader), reader.leaf(service)];
  const rows = readOwn(reader, "gateway-services", service, kind);
  const chains = chainsOf(
    (rows ?? []).map((row) => inRegion(row.Service.Name)),
    reader,
  );
  if (!common || !leaf || !rows || !chains) return undefined;
  const listeners = ingressListeners(rows, chains, bindAddress);
  return { kind: "ingress-gateway", ...common, service, leaf, address: bindAddress, listeners };
}

function terminatingSnapshot(
  { kind, service, bindAddress, port }: GatewayDefinition,
  reader: MeshReader,
): MeshSnapshot | undefined {
  const common = gatewayCommon(reader);
  const rows = readOwn(reader, "gateway-services", service, kind);
  const services = rows && complete(rows.map((row) => terminatedService(row, reader)));
  if (!common || !services) return undefined;
  const { namespace } = reader;
  return {
    kind: "terminating-gateway",
    ...common,
    namespace,
    address: bindAddress,
    port,
    defaultAllow: false,
    services,
  };
}

/** The gateway does not wait for other regions. Their gateways are added when they are known. */
function meshGatewaySnapshot({ bindAddress, port }: GatewayDefinition, reader: MeshReader): MeshSnapshot | undefined {
  const regions = readCommon(reader, "regions");
  const remotes = new Map(regions?.map(({ Name: region }) => [region, gatewaysIn(region, reader) ?? []]));
  const exported = complete([readCommon(reader, "exported-services"), readCommon(reader, "exported-subsets")]);
  const services = exported?.flat().map(({ Namespace: namespace, Name: name, Subset: subset }) => {
    const rows = reader.read({ topic: "endpoints", namespace, name, detail: subset });
    return rows && { namespace, name, subset, rows };
  });
  const known = services && complete(services);
  if (!regions || !known) return undefined;
  const place = { datacenter: reader.region, trustDomain: TRUST_DOMAIN, address: bindAddress, port };
  return { kind: "mesh-gateway", ...place, services: known, remotes };
}

function terminatedService(row: ServedService, reader: MeshReader): TerminatedService | undefined {
  const {
    Service: { Name: name },
    CAFile: caFile,
    CertFile: certFile = "",
    KeyFile: keyFile = "",
    SNI: sni = "",
  } = row;
  const [own, resolver] = [serviceFacts(name, reader), entryOf(reader, "service-resolver", name)];
  const subsets = Object.entries({ "": { Filter: "" }, ...resolver?.Subsets });
  const instances = complete(
    subsets.map(([subset, { Filter: filter }]) => pair(subset, readOwn(reader, "instances", name, filter))),
  );
  if (!own || resolver === undefined || !instances) return undefined;
  return {
    name,
    protocol: settingsOf(own.proxyDefaults?.Config, own.serviceDefaults?.Protocol, {}).protocol,
    leaf: own.leaf,
    intentions: own.intentions,
    instances: new Map(instances),
    tls: caFile === undefined ? undefined : { caFile, certFile, keyFile, sni },
  };
}

function serviceFacts(service: string, reader: MeshReader) {
  const [leaf, intentions] = [reader.leaf(service), readOwn(reader, "intentions", service)];
  const proxyDefaults = entryOf(reader, "proxy-defaults", "global");
  const serviceDefaults = entryOf(reader, "service-defaults", service);
  if (!leaf || !intentions || proxyDefaults === undefined || serviceDefaults === undefined) return undefined;
  return { leaf, intentions, proxyDefaults, serviceDefaults };
}

/**
 * Reads the discovery chains of the called services. Returns undefined until the instances of all their targets have
 * arrived too, because Envoy answers with status 503 on a route without instances.
 */
function chainsOf(called: readonly Called[], reader: MeshReader): Chains | undefined {
  const found = complete(called.map((each) => pair(chainKey(each), chainOf(each, reader))));
  if (!found) return undefined;
  const byKey = new Map(found);
  return {
    chain: (key) => byKey.get(key)?.chain,
    instances: (key) => byKey.get(key)?.instances ?? new Map(),
    mirror: () => undefined,
    gateways: new Map(found.flatMap(([, { gateways }]) => gateways)),
  };
}

function chainOf({ service, namespace: named, datacenter = "", meshGateway }: Called, reader: MeshReader) {
  const namespace = named ?? reader.namespace;
  const compiled = reader.read({ topic: "chain", namespace, name: service, detail: datacenter });
  if (!compiled) return undefined;
  const chain = withGatewayMode(compiled, meshGateway);
  const targets = Object.values(chain.Targets);
  const instances = complete(targets.map((target) => pair(target.ID, instancesOf(target, namespace, reader))));
  const regions = targets
    .filter((target) => throughGateways(target, reader.region))
    .map((target) => gatewayDatacenter(target, reader.region));
  const gateways = complete(regions.map((region) => pair(region, gatewaysIn(region, reader))));
  return instances && gateways && { chain, instances: new Map(instances), gateways };
}

/** Another region is asked for a subset by its name, because its gateways select the instances by that name too. */
function instancesOf(target: ChainTarget, namespace: string, reader: MeshReader): readonly HealthRow[] | undefined {
  const { Service: name, Datacenter: region, ServiceSubset: subset = "", Subset: definition } = target;
  if (region === reader.region)
    return reader.read({ topic: "proxies", namespace, name, detail: definition?.Filter ?? "" });
  const topic = throughGateways(target, reader.region) ? "health" : "endpoints";
  return reader.read({ topic, namespace, name, detail: subset, region });
}

function gatewaysIn(region: string, reader: MeshReader): readonly HealthRow[] | undefined {
  return readCommon(reader, "gateways", region === reader.region ? "" : region);
}

function gatewayCommon(reader: MeshReader) {
  const roots = rootsOf(reader);
  return (
    roots && {
      datacenter: reader.region,
      trustDomain: roots.TrustDomain,
      roots: roots.Roots.map((root) => root.RootCert),
    }
  );
}

/**
 * Returns the roots of this region and of the others, or undefined while this one has none. Its first root is created
 * when the first certificate is signed.
 */
function rootsOf(reader: MeshReader): ProxyFacts["roots"] | undefined {
  const [own, regions] = [reader.read(ROOTS), readCommon(reader, "regions")];
  if (!own?.Roots.length || !regions) return undefined;
  const foreign = regions.flatMap((region) => region.Roots.map((pem) => ({ RootCert: pem })));
  return { TrustDomain: own.TrustDomain, Roots: [...own.Roots, ...foreign] };
}

function readCommon<T extends MeshTopic>(reader: MeshReader, topic: T, region = ""): Contents[T] | undefined {
  return reader.read({ topic, namespace: "", name: "", detail: "", region });
}

function entryOf<K extends EntryKind>(reader: MeshReader, kind: K, name: string): EntryOf<K> | null | undefined {
  return readOwn(reader, "entry", name, kind) as EntryOf<K> | null | undefined;
}

function readOwn<T extends MeshTopic>(
  reader: MeshReader,
  topic: T,
  name: string,
  detail = "",
): Contents[T] | undefined {
  return reader.read({ topic, namespace: reader.namespace, name, detail });
}

function inRegion(service: string): Called {
  return { service, datacenter: undefined };
}

function pair<T>(key: string, value: T | undefined): [string, T] | undefined {
  return value === undefined ? undefined : [key, value];
}

function complete<T>(values: readonly (T | undefined)[]): T[] | undefined {
  return values.includes(undefined) ? undefined : (values as T[]);
}
