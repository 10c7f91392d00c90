import { type Endpoint, inNamespace, READ } from "./endpoint.ts";

export const rolloutEndpoints = {
  "job.rollout": {
    methods: READ,
    path: "/v1/job/:id+/rollout",
    kind: "read",
    access: inNamespace("read-job"),
    help: "shows the newest rollout of a multi-region job in all its regions",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
