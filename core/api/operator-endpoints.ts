import { type Endpoint, inRegion, READ, WRITE } from "./endpoint.ts";

/** The endpoints for the settings of a region. */
export const operatorEndpoints = {
  "operator.scheduler.read": {
    methods: READ,
    path: "/v1/operator/scheduler/configuration",
    kind: "read",
    access: inRegion("operator:read"),
    help: "the settings of the schedulers",
  },
  "operator.scheduler.write": {
    methods: WRITE,
    path: "/v1/operator/scheduler/configuration",
    kind: "write",
    access: inRegion("operator:write"),
    query: { cas: { type: "text", help: "change the settings only if they have this modify index" } },
    help: "changes the settings of the schedulers",
  },
  "agent.schedulers": {
    methods: READ,
    path: "/v1/agent/schedulers",
    kind: "local",
    access: inRegion("agent:read"),
    help: "lists the scheduling workers of this server",
  },
  "agent.schedulers.read": {
    methods: READ,
    path: "/v1/agent/schedulers/config",
    kind: "local",
    access: inRegion("agent:read"),
    help: "the number of this server's scheduling workers, and the types of jobs that they schedule",
  },
  "agent.schedulers.write": {
    methods: WRITE,
    path: "/v1/agent/schedulers/config",
    kind: "local",
    access: inRegion("agent:write"),
    help: "changes this server's scheduling workers until it restarts",
  },
  "operator.license.read": {
    methods: READ,
    path: "/v1/operator/license",
    kind: "local",
    access: { scope: "none" },
    help: "answers that there is no licence key, because Drover needs none",
  },
  "operator.license.write": {
    methods: WRITE,
    path: "/v1/operator/license",
    kind: "local",
    access: { scope: "none" },
    help: "refuses a licence key",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
