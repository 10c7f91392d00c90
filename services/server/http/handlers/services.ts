import { createHash } from "node:crypto";
import { err, ok, type Result } from "#core/base";
import { type Choice, parseChoice } from "#core/discovery";
import { compileFilter } from "#core/filter";
import { NamespaceServices, ServiceRegistration, type ServiceStub } from "#core/model";
import { partsOfServiceId, serviceInstances, type Store, type WatchKey, watchKey } from "#core/store";
import { chooseInstances } from "#core/values";
import { checkId, fromToken, wantedNamespace, wrongToken } from "../pages.ts";
import type { HttpPorts } from "../ports.ts";
import { indexHeaders } from "../read.ts";
import { failed, type Reply, text, writeHeaders } from "../reply.ts";
import { ALL_NAMESPACES, type ApiRequest } from "../request.ts";
import { type Handler, type Handlers, readList } from "./handler.ts";

const TABLE = "service_registrations";
/** The tags of a namespace are sorted and encoded in one turn. After this many, each further service gets only a few. */
const NAMESPACE_TAGS_MAX = 100_000;
const SERVICE_TAGS_MIN = 20;

const nameOf = (request: ApiRequest): string => request.params["name"] ?? "";
const idOf = (request: ApiRequest): string => request.params["id"] ?? "";

/**
 * Returns the index of the table, but at least 1, because a blocking query with index 0 would not wait for the first
 * service.
 */
const tableIndex = (store: Store): number => Math.max(1, store.tableIndex(TABLE));

function byNamespace(store: Store, request: ApiRequest): NamespaceServices[] {
  const groups = new Map<string, { readonly services: ServiceStub[]; tagsLeft: number }>();
  for (const { namespace, name, tags } of store.services.all(wantedNamespace(request))) {
    if (request.sees?.(namespace) === false) continue;
    const group = groups.get(namespace) ?? { services: [], tagsLeft: NAMESPACE_TAGS_MAX };
    groups.set(namespace, group);
    const listed = firstOf(tags.keys(), Math.max(SERVICE_TAGS_MIN, group.tagsLeft));
    group.tagsLeft -= listed.length;
    group.services.push({ serviceName: name, tags: listed.sort() });
  }
  return [...groups].map(([namespace, { services }]) => ({ namespace, services }));
}

function firstOf(tags: Iterable<string>, count: number): string[] {
  const first: string[] = [];
  for (const tag of tags) if (first.push(tag) === count) break;
  return first;
}

const listServices: Handler = (request, ports) =>
  readList(
    {
      noun: NamespaceServices,
      watch: () => [watchKey.table(TABLE)],
      rows: (store) => ok(fromToken(byNamespace(store, request), ({ namespace }) => namespace, request)),
      token: ({ namespace }: NamespaceServices) => namespace,
      stub: (row: NamespaceServices) => row,
      index: tableIndex,
    },
    request,
    ports,
  );

/** Describes the instances that a list contains. */
interface Instances {
  readonly watch: WatchKey;
  /** The slots of the allocations that may offer them. */
  readonly slots: (store: Store) => Iterable<number>;
  /** If set, only instances of this service are listed. */
  readonly name?: string;
  readonly index: (store: Store) => number;
  readonly choice?: Choice | undefined;
  readonly isSameForAll?: boolean;
}

/** Answers with instances of services, ordered by id. */
function listInstances(of: Instances, request: ApiRequest, ports: HttpPorts): Promise<Reply> {
  const { nextToken, reverse: isReversed, filter } = request.options;
  const from = nextToken === "" ? undefined : nextToken;
  const rows = (store: Store): Result<Iterable<ServiceRegistration>> => {
    if (from !== undefined && !checkId(partsOfServiceId(from).allocId, "alloc").ok) return wrongToken(from);
    const found = serviceInstances(store, of.slots(store), { ...(of.name && { name: of.name }), from, isReversed });
    return of.choice === undefined ? ok(found) : chosen(found, of.choice, filter);
  };
  return readList(
    {
      noun: ServiceRegistration,
      watch: () => [of.watch],
      rows,
      token: ({ id }: ServiceRegistration) => id,
      stub: (row: ServiceRegistration) => row,
      index: of.index,
      isSameForAll: of.isSameForAll,
    },
    request,
    ports,
  );
}

const readService: Handler = (request, ports) => {
  const [name, namespace] = [nameOf(request), wantedNamespace(request)];
  if (name === "") return text("missing service name", 400);
  const choose = request.query("choose") ?? "";
  const choice = choose === "" ? ok(undefined) : parseChoice(choose);
  if (!choice.ok) return failed(choice.failure);
  return listInstances(
    {
      watch: namespace === undefined ? watchKey.table(TABLE) : watchKey.row(TABLE, name, namespace),
      slots: (store) => slotsOf(store, namespace, name, request),
      name,
      choice: choice.value,
      isSameForAll: namespace !== undefined,
      index: (store) => (namespace && store.services.get(namespace, name)?.modifyIndex) || tableIndex(store),
    },
    request,
    ports,
  );
};

/** The slots of the allocations that offer a service in a namespace, or in any. */
function slotsOf(
  { services }: Store,
  namespace: string | undefined,
  name: string,
  { sees }: ApiRequest,
): Iterable<number> {
  if (namespace !== undefined) return services.get(namespace, name)?.slots ?? [];
  return [...services.all()]
    .filter((service) => service.name === name && sees?.(service.namespace) !== false)
    .flatMap(({ slots }) => [...slots]);
}

/** Chooses among the instances that pass the filter. */
function chosen(
  rows: Iterable<ServiceRegistration>,
  choice: Choice,
  expression: string,
): Result<Iterable<ServiceRegistration>> {
  if (expression === "") return ok(chooseInstances(rows, choice, sha256Hex));
  const filter = compileFilter(ServiceRegistration, expression);
  if (!filter.ok) return filter;
  const passing = filter.value.select(rows);
  return passing.ok ? ok(chooseInstances(passing.value, choice, sha256Hex)) : passing;
}

function sha256Hex(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

const deleteInstance: Handler = async (request, ports) => {
  const { namespace } = request;
  if (namespace === ALL_NAMESPACES)
    return failed(
      err("bad_request", "name the namespace of the instance; * is not accepted here", { field: "namespace" }).failure,
    );
  const deleted = await ports.services.delete(namespace, nameOf(request), idOf(request));
  if (!deleted.ok) return failed(deleted.failure);
  return { kind: "empty", status: 200, headers: writeHeaders(deleted.value.index) };
};

const ofJob: Handler = (request, ports) => {
  const { namespace } = request;
  const id = idOf(request);
  if (!ports.state.store().job(namespace, id)) return text("job not found", 404, indexHeaders(0, ports));
  return listInstances(
    {
      watch: watchKey.servicesOfJob(namespace, id),
      slots: (store) => store.allocations.ofJob(namespace, id),
      index: tableIndex,
    },
    request,
    ports,
  );
};

const ofAllocation: Handler = (request, ports) => {
  const id = idOf(request).toLowerCase();
  const slot = ports.state.store().allocations.slotOf(id);
  if (slot === undefined) return text("allocation not found", 404, indexHeaders(0, ports));
  const { namespace, id: jobId } = ports.state.store().allocations.jobAt(slot);
  return listInstances(
    {
      watch: watchKey.servicesOfJob(namespace, jobId),
      slots: ({ allocations }) => (allocations.slotOf(id) === slot ? [slot] : []),
      index: tableIndex,
    },
    request,
    ports,
  );
};

/**
 * Refuses a node that asks on behalf of its tasks although it has no allocations. The servers may have lost their state,
 * and the node may not know that yet. It would write the empty catalog into the files of running tasks.
 */
function unlessNodeHasNoAllocations(handler: Handler): Handler {
  return (request, ports) => {
    const nodeId = request.nodeCredentials?.split(":")[0];
    const { allocations, nodes } = ports.state.store();
    if (nodeId === undefined || allocations.ofNode(nodes.slotOf(nodeId)).length > 0) return handler(request, ports);
    return failed(err("denied", "the servers know no allocation of this node").failure);
  };
}

export const serviceHandlers = {
  "services.list": unlessNodeHasNoAllocations(listServices),
  "service.read": unlessNodeHasNoAllocations(readService),
  "service.delete": deleteInstance,
  "job.services": ofJob,
  "allocation.services": ofAllocation,
} satisfies Partial<Handlers>;
