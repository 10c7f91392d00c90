import { err, ok } from "#core/base";
import { Namespace } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { namespaceNamed, namespacesIn } from "#server/jobs";
import { fromToken } from "../pages.ts";
import type { HttpPorts } from "../ports.ts";
import { acknowledged, failed, type Reply } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { type Handler, type Handlers, readList, readOne } from "./handler.ts";

const nameOf = (request: ApiRequest): string => request.params["name"] ?? "";
const missingName = (): Reply => failed(err("bad_request", "Missing Namespace Name").failure);

/** Returns the index of the last change to a namespace that the caller may see. */
export function visibleNamespacesIndex(store: Store, { caller }: ApiRequest, { namespaceIndexes }: HttpPorts): number {
  const index = store.tableIndex("namespaces") || 1;
  if (caller.permissions.isManagement) return index;
  const latest = namespaceIndexes.latest(store, ["namespaces"], (name) => caller.permissions.seesNamespace(name));
  return Math.min(index, latest);
}

const list: Handler = (request, ports) =>
  readList(
    {
      noun: Namespace,
      watch: () => [watchKey.table("namespaces")],
      rows: (store) => ok(fromToken(namespacesIn(store, request.options.prefix), ({ name }) => name, request)),
      isShown: ({ name }) => request.caller.permissions.seesNamespace(name),
      token: ({ name }: Namespace) => name,
      stub: (namespace: Namespace) => namespace,
      index: (store) => visibleNamespacesIndex(store, request, ports),
    },
    request,
    ports,
  );

const readNamed = readOne(
  Namespace,
  "Namespace not found",
  (request) => [watchKey.row("namespaces", nameOf(request))],
  (store, request) => ok(namespaceNamed(store, nameOf(request))),
  (store) => store.tableIndex("namespaces") || 1,
);

const read: Handler = (request, ports) => (nameOf(request) === "" ? missingName() : readNamed(request, ports));

const put: Handler = async (request, ports) => {
  const body = decodeBody(Namespace, request.body);
  if (!body.ok) return failed(body.failure);
  const name = request.params["name"];
  if (name !== undefined && name !== body.value.name)
    return failed(err("bad_request", "Namespace name does not match request path", { field: "Name" }).failure);
  return acknowledged(await ports.namespaces.put(body.value));
};

const remove: Handler = async (request, { namespaces, sharedRules }) => {
  const name = nameOf(request);
  if (name === "") return missingName();
  return acknowledged((await sharedRules.refuseDeletion("namespace", name)) ?? (await namespaces.delete(name)));
};

export const namespaceHandlers = {
  "namespaces.list": list,
  "namespace.create": put,
  "namespace.read": read,
  "namespace.update": put,
  "namespace.delete": remove,
} satisfies Partial<Handlers>;
