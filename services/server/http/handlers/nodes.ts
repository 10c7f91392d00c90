import { queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { Allocation, Node, NodeListStub } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import { checkId, checkIdPrefix, startById } from "../pages.ts";
import { answer } from "../read.ts";
import type { ApiRequest } from "../request.ts";
import { namespaceAt, nodeStub, withJob } from "../stubs.ts";
import { slotsFromToken, tokenOf } from "./allocations.ts";
import { filterOn, type Handler, type Handlers, readList, withFlags } from "./handler.ts";

const idOf = (request: ApiRequest): string => request.params["id"] ?? "";

export function flagsOf(request: ApiRequest): Result<{ resources: boolean; os: boolean }> {
  const parsed = (["resources", "os"] as const).map((name) => queryBool(request.query, name));
  const refused = parsed.find((flag) => !flag.ok);
  if (refused && !refused.ok) {
    return {
      ok: false,
      failure: {
        ...refused.failure,
        code: "bad_request",
        message: `Failed to parse node list fields: ${refused.failure.message}`,
      },
    };
  }
  const [resources, os] = parsed.map((flag) => flag.ok && flag.value) as [boolean, boolean];
  return ok({ resources, os });
}

const list = withFlags(flagsOf, (request, ports, flags) =>
  readList(
    {
      noun: NodeListStub,
      watch: () => [watchKey.table("nodes")],
      rows: (store) => {
        const prefix = checkIdPrefix(request.options.prefix, "node");
        if (!prefix.ok) return prefix;
        const start = startById(request);
        return start.ok ? ok(store.nodes.values(prefix.value, start.value)) : start;
      },
      filter: filterOn(Node, (node: Node) => node),
      token: (node: Node) => node.id,
      stub: (node: Node) => nodeStub(node, flags),
      index: (store) => store.tableIndex("nodes"),
    },
    request,
    ports,
  ),
);

function findNode(store: Store, request: ApiRequest): Result<Node | undefined> {
  if (idOf(request) === "") return err("invalid", "missing node ID");
  const id = checkId(idOf(request), "node");
  return id.ok ? ok(store.nodes.get(id.value)) : id;
}

const read: Handler = (request, ports) =>
  answer(
    {
      watch: [watchKey.row("nodes", idOf(request))],
      find: (store) => {
        const node = findNode(store, request);
        if (!node.ok) return node;
        if (!node.value) return ok({ index: store.tableIndex("nodes"), json: undefined, missing: "node not found" });
        const { value } = node;
        return ok({ index: value.modifyIndex, json: () => ok(shown(value)) });
      },
    },
    request,
    ports,
  );

/** Encodes a node without its secret, and adds the computed field `Drain`. */
function shown(node: Node): string {
  const json = encodeJson(Node, node);
  return `${json.slice(0, -1)},"Drain":${node.drainStrategy !== null}}`;
}

const allocations: Handler = (request, ports) =>
  readList(
    {
      noun: Allocation,
      watch: () => [watchKey.allocsOfNode(idOf(request))],
      rows: (store) => {
        const node = findNode(store, request);
        if (!node.ok) return node;
        return slotsFromToken(store, store.allocations.ofNode(store.nodes.slotOf(idOf(request))), request);
      },
      isShown: (slot, store) => store.allocations.isUsedAt(slot),
      namespaceOf: namespaceAt,
      token: (slot, store) => tokenOf(store, slot),
      stub: (slot, store) => withJob(store, slot),
      // The index is at least 1, because a blocking query with index 0 would not wait for the first allocation.
      index: (store) => Math.max(1, store.tableIndex("allocs")),
    },
    request,
    ports,
  );

export const nodeReads = {
  "nodes.list": list,
  "node.read": read,
  "node.allocations": allocations,
} satisfies Partial<Handlers>;
