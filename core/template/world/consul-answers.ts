import type { Dependency, DependencyOf } from "../data/dependency.ts";
import {
  caRootType,
  catalogNodeServiceType,
  catalogNodeType,
  catalogSnippetType,
  healthCheckType,
  healthServiceType,
  keyPairType,
  leafCertType,
  nodeType,
  serviceAddressType,
  stringMapOf,
  weightsType,
} from "../data/objects.ts";
import type { Answer } from "../data/snapshot.ts";
import { timeValue, utcMoment } from "../format/time-value.ts";
import { compareText } from "../values/bytes.ts";
import { GoMap, Int, int, List, NilPointer, Struct, strings, type Value } from "../values/value.ts";
import { absent, found, type Json, listAnswer, unsupported, valueOfJson } from "./answers.ts";
import type {
  CheckRow,
  InstanceRow,
  KeyRow,
  LeafRow,
  NodeRow,
  NodeServices,
  RootRow,
  ServiceRow,
} from "./consul-rows.ts";

const sorted = (texts: Iterable<string>): string[] => [...texts].sort(compareText);
const tagsOf = (tags: readonly string[] | null | undefined): List =>
  strings(sorted(tags ?? []), "dependency.ServiceTags");
const unsigned = (value: number | undefined): Int => new Int("uint64", value ?? 0);

/**
 * Converts the body of a response from Consul to the value that templates receive. The body is undefined for status
 * 404, and the caller has already decoded the values of keys from base64.
 */
export function consulAnswer(dependency: Dependency, body: unknown): Answer {
  if (dependency.kind === "key") return body === undefined ? absent : found((body as KeyRow[])[0]?.Value ?? "");
  if (dependency.kind === "keyList") return keyList(dependency.prefix, (body ?? []) as KeyRow[]);
  if (body === undefined) return unsupported;
  switch (dependency.kind) {
    case "service":
      return instanceList(dependency, body as InstanceRow[]);
    case "services":
      return serviceNames(body as Record<string, string[]>);
    case "nodes":
      return nodeList(dependency, body as NodeRow[]);
    case "node":
      return found(catalogNode(body as NodeServices | null));
    case "datacenters":
      return found(strings(sorted(body as string[])));
    case "caRoots":
      return listAnswer((body as { Roots: RootRow[] | null }).Roots?.map(rootValue) ?? [], "*api.CARoot");
    case "caLeaf":
      return found(leafValue(body as LeafRow), [(body as LeafRow).PrivateKeyPEM]);
    default:
      return found(valueOfJson((body ?? []) as Json));
  }
}

/** Returns the prefix that all keys of a list share. It ends with a slash unless it is empty. */
export function keyFolderOf(prefix: string): string {
  return prefix.endsWith("/") || prefix === "" ? prefix : `${prefix}/`;
}

function keyList(prefix: string, rows: readonly KeyRow[]): Answer {
  const pairOf = (row: KeyRow): Struct =>
    new Struct(keyPairType, {
      Path: row.Key,
      Key: row.Key.slice(keyFolderOf(prefix).length),
      Value: row.Value,
      Exists: true,
      CreateIndex: unsigned(row.CreateIndex),
      ModifyIndex: unsigned(row.ModifyIndex),
      LockIndex: unsigned(row.LockIndex),
      Flags: unsigned(row.Flags),
      Session: row.Session ?? "",
    });
  return listAnswer(
    rows.toSorted((left, right) => compareText(left.Key, right.Key)).map(pairOf),
    "*dependency.KeyPair",
  );
}

/**
 * Filters and sorts the instances of a service. With `near`, Consul has sorted them by distance, and that order is
 * kept.
 */
function instanceList({ tag, filters, near }: DependencyOf<"service">, rows: readonly InstanceRow[]): Answer {
  const kept = rows
    .filter(({ Service }) => tag === "" || Service.Tags?.includes(tag) === true)
    .filter(({ Checks }) => filters.includes("any") || filters.includes(statusOf(Checks)));
  if (near === "")
    kept.sort(
      (left, right) => compareText(left.Node.Node, right.Node.Node) || compareText(left.Service.ID, right.Service.ID),
    );
  return listAnswer(kept.map(instanceValue), "*dependency.HealthService");
}

function statusOf(checks: readonly CheckRow[]): string {
  if (checks.some(({ CheckID }) => CheckID === "_node_maintenance" || CheckID.startsWith("_service_maintenance:")))
    return "maintenance";
  return ["critical", "warning"].find((status) => checks.some((check) => check.Status === status)) ?? "passing";
}

function serviceNames(tags: Readonly<Record<string, readonly string[]>>): Answer {
  const snippetOf = (Name: string): Struct =>
    new Struct(catalogSnippetType, { Name, Tags: tagsOf([...new Set(tags[Name])]) });
  return listAnswer(sorted(Object.keys(tags)).map(snippetOf), "*dependency.CatalogSnippet");
}

function nodeList({ near }: DependencyOf<"nodes">, rows: readonly NodeRow[]): Answer {
  const ordered = near === "" ? rows.toSorted((left, right) => compareText(left.Node, right.Node)) : rows;
  return listAnswer(ordered.map(nodeValue), "*dependency.Node");
}

function catalogNode(row: NodeServices | null): Struct {
  if (row === null)
    return new Struct(catalogNodeType, {
      Node: new NilPointer("*dependency.Node", nodeType.fields),
      Services: new List([]),
    });
  const services = Object.values(row.Services ?? {})
    .sort((left, right) => compareText(left.Service, right.Service) || compareText(left.ID, right.ID))
    .map(nodeService);
  return new Struct(catalogNodeType, {
    Node: nodeValue(row.Node),
    Services: new List(services, "*dependency.CatalogNodeService"),
  });
}

function nodeValue(node: NodeRow): Struct {
  return new Struct(nodeType, {
    ID: node.ID,
    Node: node.Node,
    Address: node.Address,
    Datacenter: node.Datacenter,
    TaggedAddresses: stringMapOf(node.TaggedAddresses),
    Meta: stringMapOf(node.Meta),
  });
}

function nodeService(service: ServiceRow): Struct {
  return new Struct(catalogNodeServiceType, {
    ID: service.ID,
    Service: service.Service,
    Tags: tagsOf(service.Tags),
    Meta: stringMapOf(service.Meta),
    Port: int(service.Port ?? 0),
    Address: service.Address ?? "",
    EnableTagOverride: service.EnableTagOverride ?? false,
  });
}

function instanceValue({ Node: node, Service: service, Checks: checks }: InstanceRow): Struct {
  const addresses = Object.entries(service.TaggedAddresses ?? {}).map(([name, { Address, Port }]): [string, Value] => [
    name,
    new Struct(serviceAddressType, { Address, Port: int(Port) }),
  ]);
  return new Struct(healthServiceType, {
    Node: node.Node,
    NodeID: node.ID,
    NodeAddress: node.Address,
    NodeDatacenter: node.Datacenter,
    NodeTaggedAddresses: stringMapOf(node.TaggedAddresses),
    NodeMeta: stringMapOf(node.Meta),
    ServiceMeta: stringMapOf(service.Meta),
    Address: service.Address || node.Address,
    ServiceTaggedAddresses: new GoMap({ key: "string", element: "api.ServiceAddress" }, addresses),
    ID: service.ID,
    Name: service.Service,
    Tags: tagsOf(service.Tags),
    Checks: new List(checks.map(checkValue), "*api.HealthCheck", "api.HealthChecks"),
    Status: statusOf(checks),
    Port: int(service.Port ?? 0),
    Weights: new Struct(weightsType, {
      Passing: int(service.Weights?.Passing ?? 1),
      Warning: int(service.Weights?.Warning ?? 1),
    }),
    Namespace: service.Namespace ?? "",
  });
}

function checkValue(check: CheckRow): Struct {
  return new Struct(healthCheckType, {
    Node: check.Node,
    CheckID: check.CheckID,
    Name: check.Name ?? "",
    Status: check.Status,
    Notes: check.Notes ?? "",
    Output: check.Output ?? "",
    ServiceID: check.ServiceID ?? "",
    ServiceName: check.ServiceName ?? "",
    ServiceTags: strings(check.ServiceTags ?? []),
    Type: check.Type ?? "",
    Namespace: check.Namespace ?? "",
  });
}

function rootValue(root: RootRow): Struct {
  return new Struct(caRootType, {
    ID: root.ID,
    Name: root.Name,
    RootCertPEM: root.RootCert,
    Active: root.Active,
    CreateIndex: unsigned(root.CreateIndex),
    ModifyIndex: unsigned(root.ModifyIndex),
  });
}

function leafValue(leaf: LeafRow): Struct {
  return new Struct(leafCertType, {
    SerialNumber: leaf.SerialNumber,
    CertPEM: leaf.CertPEM,
    PrivateKeyPEM: leaf.PrivateKeyPEM,
    Service: leaf.Service,
    ServiceURI: leaf.ServiceURI,
    ValidAfter: timeValue(utcMoment(Date.parse(leaf.ValidAfter))),
    ValidBefore: timeValue(utcMoment(Date.parse(leaf.ValidBefore))),
    CreateIndex: unsigned(leaf.CreateIndex),
    ModifyIndex: unsigned(leaf.ModifyIndex),
  });
}
