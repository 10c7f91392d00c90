import { type Endpoint, inRegion, READ, WRITE } from "./endpoint.ts";

export const admissionEndpoints = {
  "admission.policies.list": {
    methods: READ,
    path: "/v1/admission/policies",
    kind: "read",
    access: inRegion("sentinel:sentinel-read"),
    help: "lists admission policies",
  },
  "admission.policy.read": {
    methods: READ,
    path: "/v1/admission/policy/:name",
    kind: "read",
    access: inRegion("sentinel:sentinel-read"),
    help: "reads an admission policy",
  },
  "admission.policy.put": {
    methods: WRITE,
    path: "/v1/admission/policy/:name",
    kind: "write",
    access: inRegion("sentinel:sentinel-submit"),
    help: "creates or changes an admission policy",
  },
  "admission.policy.delete": {
    methods: ["DELETE"],
    path: "/v1/admission/policy/:name",
    kind: "write",
    access: inRegion("sentinel:sentinel-delete"),
    help: "deletes an admission policy",
  },
} as const satisfies Record<string, Endpoint>;
