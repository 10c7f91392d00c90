import { type Endpoint, inRegion, READ, WRITE } from "./endpoint.ts";

/** Callers without `quota:read` may still read the quotas of their own namespaces, so the handlers decide. */
const read = { methods: READ, kind: "read", access: { scope: "caller" } } as const;
const write = { methods: WRITE, kind: "write", access: inRegion("quota:write") } as const;
const path = "/v1/quota/:name";

export const quotaEndpoints = {
  "quotas.list": { ...read, path: "/v1/quotas", help: "lists quotas" },
  "quotas.usages": { ...read, path: "/v1/quota-usages", help: "lists the usage of quotas" },
  "quota.read": { ...read, path, help: "reads a quota" },
  "quota.usage": { ...read, path: "/v1/quota/usage/:name", help: "reads the usage of a quota" },
  "quota.create": { ...write, path: "/v1/quota", help: "creates or changes a quota" },
  "quota.update": { ...write, path, help: "creates or changes the quota with this name" },
  "quota.delete": { ...write, methods: ["DELETE"], path, help: "deletes a quota that no namespace uses" },
} as const satisfies Readonly<Record<string, Endpoint>>;
