import { type Endpoint, inNamespaceOf, WRITE } from "./endpoint.ts";

const advance = inNamespaceOf("deployment", "submit-job", "promote-deployment");

/** The commands for the steps of a progressive deployment. */
export const progressiveEndpoints = {
  "deployment.skip": {
    methods: WRITE,
    path: "/v1/deployment/skip/:id",
    kind: "write",
    access: advance,
    help: "treats the current step of a progressive deployment as passed",
  },
  "deployment.approve": {
    methods: WRITE,
    path: "/v1/deployment/approve/:id",
    kind: "write",
    access: advance,
    help: "begins the step of a progressive deployment that waits for approval",
  },
  "deployment.abort": {
    methods: WRITE,
    path: "/v1/deployment/abort/:id",
    kind: "write",
    access: inNamespaceOf("deployment", "submit-job", "fail-deployment"),
    help: "moves all traffic back to the old version, and then fails the deployment",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
