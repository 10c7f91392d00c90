import { type Endpoint, inNamespace, inNamespaceOf, READ, WRITE } from "./endpoint.ts";

const management = { scope: "management" } as const;

/** Endpoints about the region as a whole, and further reads of jobs. */
export const regionEndpoints = {
  "jobs.statuses": {
    methods: ["GET", "POST"],
    path: "/v1/jobs/statuses",
    kind: "read",
    access: inNamespaceOf("list", "read-job"),
    query: { include_children: { type: "bool", help: "include launched and dispatched jobs" } },
    help: "shows jobs with their allocations, the most recently changed first",
  },
  "search.prefix": {
    methods: WRITE,
    path: "/v1/search",
    kind: "read",
    access: { scope: "caller" },
    help: "finds objects by the beginning of their ids",
  },
  "search.fuzzy": {
    methods: WRITE,
    path: "/v1/search/fuzzy",
    kind: "read",
    access: { scope: "caller" },
    help: "finds objects by a part of their names",
  },
  "events.stream": {
    methods: READ,
    path: "/v1/event/stream",
    kind: "stream",
    access: { scope: "topics" },
    query: { topic: { type: "text", help: "`Topic` or `Topic:key`; may be repeated" } },
    help: "follows the changes of the region",
  },
  "job.actions": {
    methods: READ,
    path: "/v1/job/:id+/actions",
    kind: "read",
    access: inNamespace("read-job"),
    help: "lists the commands that the tasks of a job offer",
  },
  "namespaces.list": {
    methods: READ,
    path: "/v1/namespaces",
    kind: "read",
    access: { scope: "caller" },
    help: "lists namespaces",
  },
  "namespace.create": {
    methods: WRITE,
    path: "/v1/namespace",
    kind: "write",
    access: management,
    help: "creates or changes a namespace",
  },
  "namespace.read": {
    methods: READ,
    path: "/v1/namespace/:name",
    kind: "read",
    access: { scope: "named-namespace" },
    help: "reads a namespace",
  },
  "namespace.update": {
    methods: WRITE,
    path: "/v1/namespace/:name",
    kind: "write",
    access: management,
    help: "creates or changes the namespace with this name",
  },
  "namespace.delete": {
    methods: ["DELETE"],
    path: "/v1/namespace/:name",
    kind: "write",
    access: management,
    help: "deletes a namespace without jobs",
  },
  "evaluations.delete": {
    methods: ["DELETE"],
    path: "/v1/evaluations",
    kind: "write",
    access: management,
    help: "deletes evaluations while their processing is paused",
  },
  "system.reconcile": {
    methods: WRITE,
    path: "/v1/system/reconcile/summaries",
    kind: "write",
    access: management,
    help: "counts the allocations in the summaries of all jobs again",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
