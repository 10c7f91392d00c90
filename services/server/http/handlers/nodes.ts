import { queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { Allocation, Node, NodeListStub } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import { checkId, checkIdPrefix, startById } from "../pages.ts";
import { answer } from "../read.ts";
import type { ApiRequest } from "../request.ts";
import { modifyIndexAt, namespaceAt, nodeStub, withJob } from "../stubs.ts";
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

function listFlagsOf(request: ApiRequest): Result<{ resources: boolean; os: boolean; usage: boolean }> {
  const [flags, usage] = [flagsOf(request), queryBool(request.query, "usage")];
  if (!flags.ok) return flags;
  return usage.ok ? ok({ ...flags.value, usage: usage.value }) : usage;
}

function withUsage(stub: NodeListStub, { nodes }: Store): NodeListStub {
  const slot = nodes.slotOf(stub.id);
  const read = (column: keyof typeof nodes.columns): number =>
    slot === undefined ? 0 : nodes.columns[column].get(slot);
  const usage = {
    allocations: read("liveAllocations"),
    cpuMhz: read("cpuMhz"),
    usedCpuMhz: read("usedCpuMhz"),
    memoryMb: read("memoryMib"),
    usedMemoryMb: read("usedMemoryMib"),
  };
  return { ...stub, drivers: null, hostVolumes: null, usage };
}

const list = withFlags(listFlagsOf, (request, ports, flags) => {
  const tables = flags.usage ? (["nodes", "allocs"] as const) : (["nodes"] as const);
  return readList(
    {
      noun: NodeListStub,
      watch: () => tables.map(watchKey.table),
      rows: (store) => {
        const prefix = checkIdPrefix(request.options.prefix, "node");
        if (!prefix.ok) return prefix;
        const start = startById(request);
        return start.ok ? ok(store.nodes.values(prefix.value, start.value)) : start;
      },
      filter: filterOn(Node, (node: Node) => node),
      token: (node: Node) => node.id,
      stub: (node: Node, store) => (flags.usage ? withUsage(nodeStub(node, flags), store) : nodeStub(node, flags)),
      index: (store) => store.tableIndex(...tables),
    },
    request,
    ports,
  );
});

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
      modifyIndexOf: modifyIndexAt,
    },
    request,
    ports,
  );

export const nodeReads = {
  "nodes.list": list,
  "node.read": read,
  "node.allocations": allocations,
} satisfies Partial<Handlers>;
