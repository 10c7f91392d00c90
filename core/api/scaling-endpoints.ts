import { type Endpoint, inNamespaceOf, READ } from "./endpoint.ts";

export const scalingEndpoints = {
  "scaling.policies": {
    methods: READ,
    path: "/v1/scaling/policies",
    kind: "read",
    access: inNamespaceOf("list", "list-scaling-policies", ["list-jobs", "read-job"]),
    query: {
      job: { type: "text", help: "list only policies of this job" },
      type: { type: "text", help: "list only policies of this type" },
    },
    help: "lists scaling policies",
  },
  "scaling.policy": {
    methods: READ,
    path: "/v1/scaling/policy/:id",
    kind: "read",
    access: inNamespaceOf("scaling-policy", "read-scaling-policy", ["list-jobs", "read-job"]),
    help: "reads a scaling policy",
  },
  "scaling.statuses": {
    methods: READ,
    path: "/v1/scaling/statuses",
    kind: "read",
    access: inNamespaceOf("list", "read-job", "read-job-scaling"),
    query: { job: { type: "text", help: "list only policies of this job" } },
    help: "lists the autoscaler's latest decisions for the scaling policies that have checks",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
