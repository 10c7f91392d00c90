import { type Endpoint, inNamespaceOf, READ } from "./endpoint.ts";

export const timelineEndpoints = {
  "timelines.list": {
    methods: READ,
    path: "/v1/event/timelines",
    kind: "read",
    access: inNamespaceOf("list", "read-job"),
    query: { job: { type: "text", help: "only the timelines of this job and of the jobs that were created from it" } },
    help: "lists the timelines of deployments and failed allocations",
  },
  "timeline.read": {
    methods: READ,
    path: "/v1/event/timeline/:id",
    kind: "read",
    access: inNamespaceOf("timeline", "read-job"),
    help: "reads a timeline; its log lines also need read-logs",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
