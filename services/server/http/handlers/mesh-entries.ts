/** The handlers for the configuration entries and intentions of the native mesh. */
import { parseBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { decide, isHttp } from "#core/mesh";
import type { StoredMeshEntry } from "#core/model";
import {
  Entries,
  type EntryOf,
  intentionsFor,
  intentionsIn,
  parseEntryKind,
  splitServiceName,
} from "#core/native-mesh";
import { rowKey, type Store, watchKey } from "#core/store";
import { encodeList } from "../json-list.ts";
import type { HttpPorts } from "../ports.ts";
import { answer, type Found } from "../read.ts";
import { acknowledged, failed, type Reply } from "../reply.ts";
import { ALL_NAMESPACES, type ApiRequest } from "../request.ts";
import { type Handler, type Handlers, required, withFlags } from "./handler.ts";

const TABLE = "mesh_entries";

const tableIndex = (store: Store): number => store.tableIndex(TABLE) || 1;
const tokenOf = ({ namespace, kind, name }: StoredMeshEntry): string => `${namespace}/${kind}/${name}`;

function entryText({ namespace, json, createIndex, modifyIndex }: StoredMeshEntry): string {
  const entry = JSON.parse(json) as object;
  return JSON.stringify({ ...entry, Namespace: namespace, CreateIndex: createIndex, ModifyIndex: modifyIndex });
}

/** Answers with a page of the entries of a kind, or of all kinds. `encode` turns an entry into one or more JSON items. */
function listEntries(
  kind: string,
  encode: (row: StoredMeshEntry) => string,
  request: ApiRequest,
  ports: HttpPorts,
): Promise<Reply> {
  const { namespace, options, sees, cancellation, memory } = request;
  if (options.filter !== "")
    return Promise.resolve(failed(err("bad_request", "this list cannot be filtered", { field: "filter" }).failure));
  const prefix = namespace === ALL_NAMESPACES ? "" : rowKey(namespace, "");
  const from = rowKey(...(options.nextToken.split("/") as [string, ...string[]]));
  const isShown = (row: StoredMeshEntry): Result<boolean> =>
    ok((kind === "" || row.kind === kind) && sees?.(row.namespace) !== false);
  const page = {
    encode,
    isShown,
    token: tokenOf,
    perPage: options.perPage,
    yieldQueue: ports.yieldQueue,
    memory,
    cancellation,
  };
  const find = (store: Store): Result<Found> =>
    ok({ index: tableIndex(store), json: () => encodeList(store.mesh.entries.clone().values(prefix, { from }), page) });
  return answer({ watch: [watchKey.table(TABLE)], find }, request, ports);
}

const list: Handler = (request, ports) => {
  const kind = request.query("kind") ? parseEntryKind(request.query("kind") ?? "") : ok("");
  return kind.ok ? listEntries(kind.value, entryText, request, ports) : failed(kind.failure);
};

const read: Handler = (request, ports) => {
  const {
    namespace,
    params: { kind = "", name = "" },
  } = request;
  const known = parseEntryKind(kind);
  if (!known.ok) return failed(known.failure);
  const find = (store: Store): Result<Found> => {
    const row = store.mesh.entry(namespace, kind, name);
    const missing = `the entry ${kind}/${name} does not exist`;
    return ok(
      row ? { index: row.modifyIndex, json: entryText(row) } : { index: tableIndex(store), json: undefined, missing },
    );
  };
  return answer({ watch: [watchKey.row(TABLE, `${kind}/${name}`, namespace)], find }, request, ports);
};

function checkIndexOf({ query }: ApiRequest): Result<number | null> {
  const text = query("cas");
  if (text === undefined) return ok(null);
  return /^\d{1,15}$/.test(text)
    ? ok(Number(text))
    : err("bad_request", "cas must be a modify index", { field: "cas" });
}

const put = withFlags(checkIndexOf, async ({ namespace, body }, ports, checkIndex) =>
  acknowledged(await ports.mesh.putEntry(namespace, body, checkIndex)),
);

const remove = withFlags(checkIndexOf, async ({ namespace, params: { kind = "", name = "" } }, ports, checkIndex) =>
  acknowledged(await ports.mesh.deleteEntry(namespace, kind, name, checkIndex)),
);

function intentionsText({ json, namespace }: StoredMeshEntry): string {
  const intentions = intentionsIn(JSON.parse(json) as EntryOf<"service-intentions">, namespace);
  return intentions.map((intention) => JSON.stringify(intention)).join(",");
}

function pairOf({ query, namespace }: ApiRequest): Result<Record<"namespace" | "source" | "destination", string>> {
  const source = required(query("source"), "the source is missing", "source");
  const destination = required(query("destination"), "the destination is missing", "destination");
  if (!source.ok) return source;
  return destination.ok ? ok({ namespace, source: source.value, destination: destination.value }) : destination;
}

const putIntention = withFlags(pairOf, async ({ query, body }, ports, pair) => {
  const mayReplace = parseBool(query("replace") ?? "") === true;
  return acknowledged(await ports.mesh.changeIntention({ ...pair, json: body || "{}", mayReplace }));
});

const deleteIntention = withFlags(pairOf, async (_request, ports, pair) =>
  acknowledged(await ports.mesh.changeIntention({ ...pair, json: "", mayReplace: false })),
);

const checkIntention = withFlags(pairOf, (request, ports, { namespace, source, destination }) => {
  const caller = splitServiceName(source, namespace);
  const headers = [...(request.query("headers") ?? "").matchAll(/^(:?[^:\n]+): *(.*)$/gm)];
  const sent = {
    path: request.query("path") || "/",
    method: (request.query("method") || "GET").toUpperCase(),
    headers: Object.fromEntries(headers.map(([, name = "", value = ""]) => [name.toLowerCase(), value])),
  };
  const find = (store: Store): Result<Found> => {
    const entries = new Entries(store, namespace);
    const call = {
      source: caller.name,
      sourceNamespace: caller.namespace,
      ...(isHttp(entries.protocolOf(destination)) && { request: sent }),
    };
    const verdict = decide(intentionsFor(entries, destination), false, call);
    if (!verdict.ok) return verdict;
    const { isAllowed, by } = verdict.value;
    return ok({ index: tableIndex(store), json: JSON.stringify({ Allowed: isAllowed, Intention: by ?? null }) });
  };
  return answer({ watch: [watchKey.table(TABLE)], find }, request, ports);
});

export const meshEntryHandlers = {
  "mesh.entries.list": list,
  "mesh.entry.read": read,
  "mesh.entry.put": put,
  "mesh.entry.delete": remove,
  "mesh.intentions.list": (request, ports) => listEntries("service-intentions", intentionsText, request, ports),
  "mesh.intention.put": putIntention,
  "mesh.intention.delete": deleteIntention,
  "mesh.intentions.check": checkIntention,
} satisfies Partial<Handlers>;
