import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { type Logger, ok, type Result, type Secret } from "#core/base";
import type { CatalogueNode, ConsulFacts, ListedCheck, ListedService, Registration } from "#core/consul";
import type { ConsulAddress } from "./address.ts";
import { type AgentDescription, factsOf } from "./agent-facts.ts";
import { deregisterService, registerService, updateTtl } from "./agent-services.ts";
import type { BlockingQuery } from "./blocking-query.ts";
import { callExisting, callVoid, part, requestOf } from "./call.ts";
import { type ConfigEntry, readEntry, writeEntry } from "./config-entries.ts";
import { featuresOf } from "./features.ts";
import { withoutUnknownFields } from "./fields.ts";
import { isValidToken, logIn, type LoginToken, logOut, type ReadMode } from "./login.ts";
import { type ConsulRequest, NpmTransport, tlsOptions, type Transport } from "./transport.ts";
import type { WatchesOptions, WatchObserver } from "./shared-watch.ts";
import { Watches } from "./watches.ts";

/** The maximum number of Consul datacenters in which an agent looks for servers. */
const DATACENTERS_MAX = 8;

interface LocalAgentOptions extends Omit<WatchesOptions, "transport"> {
  readonly logger: Logger;
  readonly namespace: string | undefined;
  readonly timeoutMs: number;
  /** Reads the token again, because an operator may have replaced its file. */
  readonly readToken: () => Secret | undefined;
}

interface Access {
  readonly token?: Secret | undefined;
  readonly namespace?: string | undefined;
}

type NodeServices = { readonly Services: ListedService[] | null; readonly Node: object | null } | null;
type Instance = { readonly Service: ListedService; readonly Checks: readonly ListedCheck[] };

/** The requests that a Drover agent sends to its Consul agent. All tokens share one pool of connections. */
export class LocalAgent {
  readonly #options: LocalAgentOptions;
  readonly #address: ConsulAddress;
  readonly #transport: Transport;
  readonly #watches: Watches;
  readonly #leftOut = new Set<string>();
  #features = featuresOf("");
  #token: Secret | undefined;

  constructor(address: ConsulAddress, options: LocalAgentOptions) {
    this.#options = options;
    this.#address = address;
    this.#transport = new NpmTransport(address);
    this.#watches = new Watches({ ...options, transport: this.#with({}) });
  }

  async describe(): Promise<Result<ConsulFacts>> {
    this.#token = this.#options.readToken() ?? this.#token;
    const self = await this.#get<AgentDescription>({ path: "/agent/self", needs: "agent:read" });
    if (!self.ok) return self;
    const facts = factsOf(self.value);
    this.#features = featuresOf(facts.attributes["version"] ?? "", facts.attributes["sku"] === "ent");
    return ok(facts);
  }

  async services(): Promise<Result<ListedService[]>> {
    if (!this.#features.isEnterprise) return this.#servicesIn(undefined);
    const namespaces = await this.#get<{ Name: string }[]>({ path: "/namespaces" });
    if (!namespaces.ok) return namespaces;
    const lists = await Promise.all(namespaces.value.map(({ Name }) => this.#servicesIn(Name)));
    return lists.find((list) => !list.ok) ?? ok(lists.flatMap((list) => (list.ok ? list.value : [])));
  }

  register(wanted: Registration, access: Access): Promise<Result<void>> {
    const { registration, leftOut } = withoutUnknownFields(wanted, this.#features);
    for (const field of leftOut) {
      const message = `Consul ${this.#features.version} does not know the field ${field}, so registrations leave it out`;
      if (!this.#leftOut.has(field)) this.#options.logger.log("warn", message);
      this.#leftOut.add(field);
    }
    return registerService(this.#with(access), registration);
  }

  deregister(id: string, access: Access): Promise<Result<void>> {
    return deregisterService(this.#with(access), id, id);
  }

  updateCheck({ CheckID, Status, Output }: ListedCheck, access: Access): Promise<Result<void>> {
    return updateTtl(this.#with(access), CheckID, Status, Output);
  }

  /** Lists the services of a node in the catalogue, or returns undefined if Consul does not know the node. */
  async catalogue(node: CatalogueNode): Promise<Result<ListedService[] | undefined>> {
    const found = await this.#get<NodeServices>(requestOf(this.#catalogueQuery(node)));
    return found.ok ? ok(found.value?.Node ? (found.value.Services ?? []) : undefined) : found;
  }

  watchCatalogue(node: CatalogueNode, changed: () => void): Disposable {
    return this.#watches.watch(this.#catalogueQuery(node), { changed, degraded: () => undefined, recovered: changed });
  }

  removeFromCatalogue(node: CatalogueNode, { ID, Namespace }: ListedService): Promise<Result<void>> {
    const request = { method: "PUT", path: "/catalog/deregister", needs: "service:write" } as const;
    return callVoid(this.#with({ namespace: Namespace }), {
      ...request,
      body: { Node: node.name, Datacenter: node.datacenter, ServiceID: ID },
    });
  }

  /** Lists the instances of a service across datacenters, those with the fewest failing checks first. */
  async instances(service: string): Promise<Result<ListedService[]>> {
    const datacenters = await this.#get<string[]>({ path: "/catalog/datacenters" });
    if (!datacenters.ok) return datacenters;
    const read = (dc: string) =>
      this.#get<Instance[]>({ path: `/health/service/${part(service)}`, query: { dc, stale: "" } });
    const lists = await Promise.all(datacenters.value.slice(0, DATACENTERS_MAX).map(read));
    const all = lists.flatMap((list) => (list.ok ? list.value : []));
    return ok(all.sort((one, other) => failingChecks(one) - failingChecks(other)).map(({ Service }) => Service));
  }

  login(method: string, identity: string, meta: object): Promise<Result<LoginToken>> {
    return logIn(this.#with({}), method, identity, meta);
  }

  isValid(token: Secret, mode: ReadMode): Promise<Result<boolean>> {
    return isValidToken(this.#with({}), token, mode);
  }

  logout(token: Secret): Promise<Result<unknown>> {
    return logOut(this.#with({}), token);
  }

  watch(blockingQuery: BlockingQuery, access: Access, observer: WatchObserver, owner?: string): Disposable {
    const query = { ...blockingQuery.query, ns: blockingQuery.query?.["ns"] ?? this.#namespaceOf(access) };
    return this.#watches.watch({ ...blockingQuery, query, token: access.token }, observer, owner);
  }

  readEntry(kind: string, name: string, access: Access): Promise<Result<ConfigEntry | null>> {
    return readEntry(this.#with(access), kind, name);
  }

  writeEntry(entry: Pick<ConfigEntry, "Kind" | "Name">, modifyIndex: number, access: Access): Promise<Result<void>> {
    return writeEntry(this.#with(access), entry, modifyIndex);
  }

  connect(): Socket {
    const { url, socketPath } = this.#address;
    if (socketPath !== undefined) return connect(socketPath);
    const { protocol, hostname, port } = new URL(url);
    const isSecure = protocol === "https:";
    const place = { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port) || (isSecure ? 443 : 80) };
    return isSecure ? connectTls({ ...place, ...tlsOptions(this.#address) }) : connect(place);
  }

  close(): void {
    this.#watches.close();
    this.#transport.close();
  }

  #catalogueQuery(node: CatalogueNode): BlockingQuery {
    return {
      path: `/catalog/node-services/${part(node.name)}`,
      by: "index",
      query: { dc: node.datacenter, ns: this.#namespaceOf({ namespace: "*" }) },
    };
  }

  async #servicesIn(ns: string | undefined): Promise<Result<ListedService[]>> {
    const services = await this.#get<Record<string, ListedService>>({ path: "/agent/services", query: { ns } });
    if (!services.ok) return services;
    const checks = await this.#get<Record<string, ListedCheck & { ServiceID: string }>>({
      path: "/agent/checks",
      query: { ns },
    });
    if (!checks.ok) return checks;
    const listed = new Map(
      Object.values(services.value).map((each) => [each.ID, { ...each, Checks: [] as ListedCheck[] }]),
    );
    for (const check of Object.values(checks.value)) listed.get(check.ServiceID)?.Checks.push(check);
    return ok([...listed.values()]);
  }

  #get<T>(request: Omit<ConsulRequest, "method">): Promise<Result<T>> {
    return callExisting<T>(this.#with({}), { ...request, method: "GET" });
  }

  /** Returns the namespace to send with a request, or undefined unless the agent is Consul Enterprise. */
  #namespaceOf({ namespace }: Access): string | undefined {
    return this.#features.isEnterprise ? namespace || this.#options.namespace : undefined;
  }

  /** Returns a transport that adds the token, the namespace and the timeout to each request. */
  #with(access: Access): Transport {
    const send = (request: ConsulRequest) =>
      this.#transport.send({
        timeoutMs: this.#options.timeoutMs,
        ...request,
        token: request.token ?? access.token ?? this.#token,
        query: { ns: this.#namespaceOf(access), ...request.query },
      });
    return { send, close: () => undefined };
  }
}

function failingChecks({ Checks }: Instance): number {
  return Checks.filter(({ Status }) => Status !== "passing").length;
}
