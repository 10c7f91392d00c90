import type { Dependency, DependencyOf, VariableScope } from "../data/dependency.ts";
import { variableMetaType, variableOf } from "../data/objects.ts";
import {
  certificateQuery,
  keyListQuery,
  keyQuery,
  nodeQuery,
  nodesQuery,
  nomadServiceQuery,
  nomadServicesQuery,
  secretListQuery,
  secretQuery,
  serviceQuery,
  servicesQuery,
  variableListQuery,
  variableQuery,
} from "../data/query.ts";
import type { TemplateFunction } from "../evaluation/function.ts";
import type { Session } from "../session/session.ts";
import { refuse } from "../syntax/fault.ts";
import { Int, kindOf, List, plainText, Struct, strings, type Value } from "../values/value.ts";
import { group, intValue, text } from "./define.ts";

const consul = group("Consul", "data");
const vault = group("Vault", "data");
const nomad = group("Nomad", "data");
const files = group("Files", "data");

const KEY_PAIR = "*dependency.KeyPair";

/**
 * Returns the value of a dependency. If the value is not known yet, or its source has reported that it does not exist,
 * returns the placeholder `none` and makes the template wait.
 */
function ask(session: Session, dependency: Dependency, none: Value): Value {
  const answer = session.ask(dependency);
  if (answer?.kind === "value") return answer.value;
  if (answer?.kind === "absent") session.wait(dependency);
  return none;
}

function keyOf(session: Session, path: Value, form: "block" | "exists" | "default"): Dependency {
  return session.queries.get(`key.${form}`, text(path), (query) => keyQuery(query, form));
}

function variableScopeOf({ host }: Session): VariableScope {
  return host.variableScope ?? { namespace: "default", region: "global" };
}

function variableOfPath(session: Session, path: Value, form: "block" | "exists"): Dependency {
  const scope = variableScopeOf(session);
  // The cache key includes the scope, because tasks with identical templates share the query cache, even if they are in
  // different namespaces.
  return session.queries.get(`variable.${form}@${scope.namespace}.${scope.region}`, text(path), (query) =>
    variableQuery(query, form, scope),
  );
}

function keyOrDefault([path, other]: readonly Value[], session: Session): Value {
  if (path === "") return other;
  const answer = session.ask(keyOf(session, path, "default"));
  return answer?.kind === "value" && answer.value !== "" ? answer.value : other;
}

/** Whether a dependency has a value. The result is false while the answer is not known yet. */
function exists(session: Session, dependency: Dependency): Value {
  const answer = session.ask(dependency);
  return answer?.kind === "value";
}

/** Returns the implementation of `ls` or `tree`. With `isSafe`, it implements `safeLs` or `safeTree` instead. */
function pairs(kind: "ls" | "tree", isSafe: boolean) {
  return ([path]: readonly Value[], session: Session): Value => {
    const none = new List([], KEY_PAIR);
    if (path === "") return none;
    const dependency = session.queries.get("keyList", text(path), keyListQuery);
    const found = ask(session, dependency, none) as List;
    const kept = found.items.filter((item) => {
      const key = item instanceof Struct ? plainText(item.values["Key"]) : "";
      return key !== "" && !key.endsWith("/") && (kind === "tree" || !key.includes("/"));
    });
    if (isSafe && kept.length === 0) session.wait(dependency);
    return new List(kept, KEY_PAIR);
  };
}

function optional(args: readonly Value[], name: string): string {
  if (args.length > 1) return refuse(`${name}: wrong number of arguments, expected 0 or 1, but got ${args.length}`);
  return args.length === 0 ? "" : text(args[0]);
}

function services(isConnect: boolean) {
  return (args: readonly Value[], session: Session): Value => {
    const none = new List([], "*dependency.HealthService");
    if (args.length === 0 || args[0] === "") return none;
    const query = args.length === 1 ? text(args[0]) : (args as readonly string[]).join("|");
    const form = isConnect ? "connect" : "service";
    return ask(
      session,
      session.queries.get(form, query, (one) => serviceQuery(one, isConnect)),
      none,
    );
  };
}

function nomadService(args: readonly Value[], session: Session): Value {
  const none = new List([], "*dependency.NomadService");
  if (args.length !== 1 && args.length !== 3) return refuse("expected arguments <service> or <count> <key> <service>");
  if (args.length === 1) {
    if (typeof args[0] !== "string") return refuse("expected string for <service> argument");
    const parse = (one: string): DependencyOf<"nomadService"> => nomadServiceQuery(one, undefined);
    return args[0] === "" ? none : ask(session, session.queries.get("nomadService", args[0], parse), none);
  }
  const [count, key, service] = args;
  if (!(count instanceof Int) || kindOf(count) !== "int") return refuse("expected integer for <count> argument");
  if (typeof key !== "string") return refuse("expected string for <key> argument");
  if (typeof service !== "string") return refuse("expected string for <service> argument");
  return ask(session, nomadServiceQuery(service, { count: intValue(count), key }), none);
}

function variables(isSafe: boolean) {
  return (args: readonly Value[], session: Session): Value => {
    const dependency = variableListQuery(
      optional(args, isSafe ? "nomadVarListSafe" : "nomadVarList"),
      variableScopeOf(session),
    );
    const found = ask(session, dependency, new List([], "*dependency.NomadVarMeta")) as List;
    if (isSafe && found.items.length === 0) session.wait(dependency);
    return found;
  };
}

const emptyVariable = variableOf(
  {},
  new Struct(variableMetaType, {
    Namespace: "",
    Path: "",
    CreateIndex: null,
    ModifyIndex: null,
    CreateTime: null,
    ModifyTime: null,
  }),
);

function file([path]: readonly Value[], session: Session): Value {
  if (path === "") return "";
  const problem = session.host.refusePath(text(path));
  if (problem !== undefined) return refuse(problem);
  return ask(session, { kind: "file", name: `file(${text(path)})`, path: text(path) }, "");
}

function secret(args: readonly Value[], session: Session): Value {
  const [path, ...rest] = args as readonly string[];
  return path === undefined || path === "" ? undefined : ask(session, secretQuery(path, rest), undefined);
}

function certificate(args: readonly Value[], session: Session): Value {
  const [path, ...rest] = args as readonly string[];
  return path === undefined || path === "" ? undefined : ask(session, certificateQuery(path, rest), undefined);
}

function datacenters(args: readonly Value[], session: Session): Value {
  if (args.length > 1) return refuse(`datacenters: wrong number of arguments, expected 0 or 1, but got ${args.length}`);
  const ignoresFailing = args[0] === true;
  const name = `catalog.datacenters${ignoresFailing ? "(ignoreFailing)" : ""}`;
  return ask(session, { kind: "datacenters", name, ignoresFailing }, strings([]));
}

function listed(name: string, dependency: (argument: string) => Dependency) {
  return (args: readonly Value[], session: Session): Value =>
    ask(session, dependency(optional(args, name)), new List([]));
}

const consulFunctions: readonly TemplateFunction[] = [
  consul("key", "string", "string", "the value of a key; the template waits until the key exists", ([path], session) =>
    path === "" ? "" : ask(session, keyOf(session, path, "block"), ""),
  ),
  consul("keyExists", "string", "bool", "true if the key exists", ([path], session) =>
    path === "" ? false : exists(session, keyOf(session, path, "exists")),
  ),
  consul(
    "keyOrDefault",
    "string; string",
    "string",
    "the value of a key, or the default if the key is missing or empty",
    keyOrDefault,
  ),
  consul("ls", "string", "[]*KeyPair", "the keys directly under a prefix", pairs("ls", false)),
  consul(
    "safeLs",
    "string",
    "[]*KeyPair",
    "like ls, but the template waits until there is at least one key",
    pairs("ls", true),
  ),
  consul("tree", "string", "[]*KeyPair", "all keys under a prefix", pairs("tree", false)),
  consul(
    "safeTree",
    "string",
    "[]*KeyPair",
    "like tree, but the template waits until there is at least one key",
    pairs("tree", true),
  ),
  consul(
    "service",
    "string...",
    "[]*HealthService",
    "the instances of a service: `[tag.]name[@dc][~near][|filter]`",
    services(false),
  ),
  consul(
    "connect",
    "string...",
    "[]*HealthService",
    "the endpoints that accept mesh traffic for a service",
    services(true),
  ),
  consul("services", "string...", "[]*CatalogSnippet", "the names and tags of all services", (args, session) =>
    ask(session, servicesQuery(optional(args, "services")), new List([], "*dependency.CatalogSnippet")),
  ),
  consul(
    "node",
    "string...",
    "*CatalogNode",
    "a node and its services; without a name, the node of the agent",
    (args, session) => ask(session, nodeQuery(optional(args, "node")), undefined),
  ),
  consul("nodes", "string...", "[]*Node", "all nodes", (args, session) =>
    ask(session, nodesQuery(optional(args, "nodes")), new List([], "*dependency.Node")),
  ),
  consul("datacenters", "bool...", "[]string", "the names of all datacenters", datacenters),
  consul(
    "partitions",
    "",
    "[]*Partition",
    "all admin partitions",
    listed("partitions", () => ({ kind: "partitions", name: "list.partitions" })),
  ),
  consul(
    "peerings",
    "string...",
    "[]*Peering",
    "all cluster peerings",
    listed("peerings", () => ({ kind: "peerings", name: "list.peerings" })),
  ),
  consul(
    "exportedServices",
    "string...",
    "[]*ExportedService",
    "the services that a partition exports",
    listed("exportedServices", (partition) => ({
      kind: "exportedServices",
      name: `list.exportedServices(${partition})`,
      partition,
    })),
  ),
  consul(
    "importedServices",
    "string",
    "[]*ImportedService",
    "the services that a partition imports",
    listed("importedServices", (partition) => ({
      kind: "importedServices",
      name: `list.importedServices(${partition})`,
      partition,
    })),
  ),
  consul("caRoots", "", "[]*CARoot", "the root certificates of the service mesh", (_, session) =>
    ask(session, { kind: "caRoots", name: "connect.caroots" }, new List([], "*api.CARoot")),
  ),
  consul("caLeaf", "string", "*LeafCert", "the mesh certificate of a service, with its key", ([service], session) =>
    service === ""
      ? undefined
      : ask(session, { kind: "caLeaf", name: `connect.caleaf(${text(service)})`, service: text(service) }, undefined),
  ),
];

export const dataFunctions: readonly TemplateFunction[] = [
  ...consulFunctions,
  vault(
    "secret",
    "string...",
    "*Secret",
    "reads a secret; with key=value arguments, writes it and returns the answer",
    secret,
  ),
  vault("secrets", "string", "[]string", "the names of the secrets under a path", ([path], session) =>
    path === "" ? strings([]) : ask(session, secretListQuery(text(path)), strings([])),
  ),
  vault(
    "pkiCert",
    "string...",
    "*PemEncoded",
    "a certificate that is reused until it expires: Cert, Key, CA, CAChain",
    certificate,
  ),
  nomad(
    "nomadServices",
    "string...",
    "[]*NomadServicesSnippet",
    "the names and tags of all Nomad services",
    (args, session) =>
      ask(
        session,
        nomadServicesQuery(optional(args, "nomadServices")),
        new List([], "*dependency.NomadServicesSnippet"),
      ),
  ),
  nomad(
    "nomadService",
    "any...",
    "[]*NomadService",
    "the instances of a Nomad service; `COUNT KEY NAME` chooses the same ones for the same key",
    nomadService,
  ),
  nomad("nomadVarList", "string...", "[]*NomadVarMeta", "the variables under a prefix", variables(false)),
  nomad(
    "nomadVarListSafe",
    "string...",
    "[]*NomadVarMeta",
    "like nomadVarList, but the template waits until there is at least one variable",
    variables(true),
  ),
  nomad(
    "nomadVar",
    "string",
    "NomadVarItems",
    "the items of a variable; the template waits until the variable exists",
    ([path], session) =>
      path === "" ? emptyVariable : ask(session, variableOfPath(session, path, "block"), emptyVariable),
  ),
  nomad("nomadVarExists", "string", "bool", "true if the variable exists", ([path], session) =>
    path === "" ? false : exists(session, variableOfPath(session, path, "exists")),
  ),
  files("file", "string", "string", "the contents of a file", file),
];
