import { queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { Job, JobListStub, Node, NodeListStub, NodePool } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { redactedJob } from "../access/redaction.ts";
import { namedRows, startById } from "../pages.ts";
import type { HttpPorts } from "../ports.ts";
import { acknowledged, failed, type Reply } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { jobStub, nodeStub } from "../stubs.ts";
import { filterOn, type Handler, type Handlers, readList, readOne, withFlags } from "./handler.ts";
import { jobsIn } from "./jobs.ts";
import { flagsOf } from "./nodes.ts";

const ALL_POOLS = "all";
const nameOf = (request: ApiRequest): string => request.params["name"] ?? "";
const poolIndex = (store: Store): number => store.tableIndex("node_pools");

const list: Handler = (request, ports) =>
  readList(
    {
      noun: NodePool,
      watch: () => [watchKey.table("node_pools")],
      rows: (store) => namedRows(store.nodePools, request),
      isShown: ({ name }) => request.caller.permissions.onNodePool(name, "read"),
      token: ({ name }: NodePool) => name,
      stub: (pool: NodePool) => pool,
      index: poolIndex,
    },
    request,
    ports,
  );

const read = readOne(
  NodePool,
  "node pool not found",
  (request) => [watchKey.row("node_pools", nameOf(request))],
  (store, request) => ok(store.nodePools.get(nameOf(request))),
  poolIndex,
);

async function put(pool: NodePool, ports: HttpPorts): Promise<Reply> {
  return acknowledged(await ports.nodePools.put(pool));
}

const create: Handler = async (request, ports) => {
  const pool = decodeBody(NodePool, request.body);
  return pool.ok ? put(pool.value, ports) : failed(pool.failure);
};

const update: Handler = async (request, ports) => {
  const pool = decodeBody(NodePool, request.body);
  if (!pool.ok) return failed(pool.failure);
  if (pool.value.name !== nameOf(request))
    return failed(err("bad_request", "Node pool name does not match request path", { field: "Name" }).failure);
  return put(pool.value, ports);
};

const remove: Handler = async (request, ports) => {
  const name = nameOf(request);
  return acknowledged(
    (await ports.sharedRules.refuseDeletion("node pool", name)) ?? (await ports.nodePools.delete(name)),
  );
};

/** Returns the rows of a list about a pool. The list of an unknown pool is empty. */
function rowsIn<T>(store: Store, request: ApiRequest, rows: () => Result<Iterable<T>>): Result<Iterable<T>> {
  if (request.options.prefix !== "") return err("bad_request", "prefix argument not allowed", { field: "prefix" });
  return store.nodePools.get(nameOf(request)) ? rows() : ok([]);
}

const nodes = withFlags(flagsOf, (request, ports, flags) =>
  readList(
    {
      noun: NodeListStub,
      watch: () => [watchKey.table("nodes")],
      rows: (store) =>
        rowsIn(store, request, () => {
          const start = startById(request);
          return start.ok ? ok(store.nodes.values("", start.value)) : start;
        }),
      isShown: ({ nodePool }) => [ALL_POOLS, nodePool].includes(nameOf(request)),
      filter: filterOn(Node, (node: Node) => node),
      token: (node: Node) => node.id,
      stub: (node: Node) => nodeStub(node, flags),
      index: (store) => (store.nodePools.get(nameOf(request)) ? store.tableIndex("nodes") : 0),
    },
    request,
    ports,
  ),
);

const jobs = withFlags(
  (request) => queryBool(request.query, "meta"),
  (request, ports, withMeta) =>
    readList(
      {
        noun: JobListStub,
        watch: () => [watchKey.table("jobs"), watchKey.table("job_summaries")],
        rows: (store) => rowsIn(store, request, () => jobsIn(store, request)),
        isShown: ({ nodePool }) => nodePool === nameOf(request),
        filter: filterOn(Job, (job: Job) => redactedJob(job, request.caller)),
        token: (job: Job) => `${job.namespace}.${job.id}`,
        stub: (job: Job, store) => jobStub(job, store.summary(job.namespace, job.id), withMeta),
        index: (store) => (store.nodePools.get(nameOf(request)) ? store.tableIndex("jobs", "job_summaries") : 0),
      },
      request,
      ports,
    ),
);

export const nodePools = {
  "pools.list": list,
  "pools.put": create,
  "pool.read": read,
  "pool.put": update,
  "pool.delete": remove,
  "pool.nodes": nodes,
  "pool.jobs": jobs,
} satisfies Partial<Handlers>;
