import { type Endpoint, inNamespace, inNamespaceOf, READ } from "./endpoint.ts";

const readJob = inNamespace("read-job");

/** The endpoints of the built-in service discovery and its health checks. */
export const serviceEndpoints = {
  "services.list": {
    methods: READ,
    path: "/v1/services",
    kind: "read",
    access: inNamespaceOf("list", "read-job", "read-services"),
    help: "lists services",
  },
  "service.read": {
    methods: READ,
    path: "/v1/service/:name",
    kind: "read",
    access: inNamespaceOf("list", "read-job", "read-services"),
    query: {
      choose: { type: "text", help: "`<number>|<key>`: only so many instances, always the same ones for the same key" },
    },
    help: "lists the instances of a service",
  },
  "service.delete": {
    methods: ["DELETE"],
    path: "/v1/service/:name/:id",
    kind: "write",
    access: inNamespace("submit-job", "delete-service-registration"),
    help: "removes an instance of a service that is left over",
  },
  "job.services": {
    methods: READ,
    path: "/v1/job/:id+/services",
    kind: "read",
    access: readJob,
    help: "lists the instances of a job's services",
  },
  "allocation.services": {
    methods: READ,
    path: "/v1/allocation/:id/services",
    kind: "read",
    access: inNamespaceOf("allocation", "read-job"),
    help: "lists the services that an allocation offers",
  },
  "allocation.checks": {
    methods: READ,
    path: "/v1/client/allocation/:id/checks",
    kind: "local",
    access: inNamespaceOf("allocation", "read-job"),
    help: "shows the results of the service checks of an allocation",
  },
  "allocation.proxies": {
    methods: READ,
    path: "/v1/client/allocation/:id/proxies",
    kind: "local",
    access: inNamespaceOf("allocation", "read-job"),
    help: "shows the state, the configuration and the counters of the mesh proxies of an allocation",
  },
  "allocation.checks.short": {
    methods: READ,
    path: "/v1/allocation/:id/checks",
    kind: "local",
    access: inNamespaceOf("allocation", "read-job"),
    help: "is another path for the results of the service checks of an allocation",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
