import { type Endpoint, inRegion, READ, WRITE } from "./endpoint.ts";

const read = { methods: READ, kind: "read", access: inRegion("operator:read") } as const;
const path = "/v1/operator/region/authority";

export const sharingEndpoints = {
  "replication.status": {
    ...read,
    path: "/v1/operator/replication",
    help: "how far each region has copied the shared rules",
  },
  "authority.read": { ...read, path, help: "the region that may change the shared rules" },
  "authority.write": {
    methods: WRITE,
    path,
    kind: "write",
    access: { scope: "management" },
    query: {
      to: { type: "text", help: "name of the new authoritative region" },
      force: { type: "bool", help: "proceed even if rules may be lost" },
    },
    help: "moves the authority for the shared rules to another region",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
