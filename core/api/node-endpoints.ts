import { allOf, inNamespaceOf, inRegion, KNOWN_ROWS, READ, WRITE } from "./endpoint.ts";

export const nodeRead = inRegion("node:read");
const nodeWrite = inRegion("node:write");

const poolRead = { scope: "node_pool", capability: "read" } as const;
const poolWrite = { scope: "node_pool", capability: "write" } as const;

/** The endpoints of nodes and node pools. */
export const nodeEndpoints = {
  "nodes.list": {
    methods: READ,
    path: "/v1/nodes",
    kind: "read",
    access: nodeRead,
    query: {
      resources: { type: "bool", help: "include resources" },
      os: { type: "bool", help: "include the operating system" },
      usage: { type: "bool", help: "include what allocations have reserved, instead of the drivers and volumes" },
    },
    help: "lists nodes",
  },
  "node.read": { methods: READ, path: "/v1/node/:id+", kind: "read", access: nodeRead, help: "reads a node" },
  "node.allocations": {
    methods: READ,
    path: "/v1/node/:id/allocations",
    kind: "read",
    access: allOf(nodeRead, inNamespaceOf("rows", "read-job")),
    query: KNOWN_ROWS,
    help: "lists a node's allocations",
  },
  "node.eligibility": {
    methods: WRITE,
    path: "/v1/node/:id/eligibility",
    kind: "write",
    access: nodeWrite,
    help: "decides whether a node accepts new allocations",
  },
  "node.evaluate": {
    methods: WRITE,
    path: "/v1/node/:id/evaluate",
    kind: "write",
    access: nodeWrite,
    help: "evaluates all jobs that have allocations on a node",
  },
  "node.purge": {
    methods: WRITE,
    path: "/v1/node/:id/purge",
    kind: "write",
    access: nodeWrite,
    help: "removes a node and replaces its allocations",
  },
  "node.drain": {
    methods: WRITE,
    path: "/v1/node/:id/drain",
    kind: "write",
    access: nodeWrite,
    help: "moves the allocations of a node to other nodes, or stops doing so",
  },
  "pools.list": {
    methods: READ,
    path: "/v1/node/pools",
    kind: "read",
    access: { scope: "caller" },
    help: "lists node pools",
  },
  "pools.put": {
    methods: WRITE,
    path: "/v1/node/pools",
    kind: "write",
    access: poolWrite,
    help: "creates or changes a node pool",
  },
  "pool.read": {
    methods: READ,
    path: "/v1/node/pool/:name",
    kind: "read",
    access: poolRead,
    help: "reads a node pool",
  },
  "pool.put": {
    methods: WRITE,
    path: "/v1/node/pool/:name",
    kind: "write",
    access: poolWrite,
    help: "creates or changes the node pool with this name",
  },
  "pool.delete": {
    methods: ["DELETE"],
    path: "/v1/node/pool/:name",
    kind: "write",
    access: { scope: "node_pool", capability: "delete" },
    help: "deletes a node pool that nothing uses",
  },
  "pool.nodes": {
    methods: READ,
    path: "/v1/node/pool/:name/nodes",
    kind: "read",
    access: allOf(poolRead, nodeRead),
    query: {
      resources: { type: "bool", help: "include resources" },
      os: { type: "bool", help: "include the operating system" },
    },
    help: "lists the nodes of a node pool",
  },
  "pool.jobs": {
    methods: READ,
    path: "/v1/node/pool/:name/jobs",
    kind: "read",
    access: allOf(poolRead, inNamespaceOf("rows", "list-jobs")),
    query: { meta: { type: "bool", help: "include each job's meta" } },
    help: "lists the jobs of a node pool",
  },
} as const;
