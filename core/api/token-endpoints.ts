import { type Endpoint, READ, WRITE } from "./endpoint.ts";

const POLICY_BODY_BYTES_MAX = 256 * 1024;

const read = { methods: READ, kind: "read", needsAcl: true } as const;
const write = { methods: WRITE, kind: "write", needsAcl: true } as const;
const deletion = { ...write, methods: ["DELETE"] } as const;
const open = { scope: "none" } as const;
const own = { scope: "caller" } as const;
const management = { scope: "management" } as const;

export const tokenEndpoints = {
  "acl.bootstrap": { ...write, path: "/v1/acl/bootstrap", access: open, help: "creates the first management token" },
  "acl.policies.list": {
    ...read,
    path: "/v1/acl/policies",
    access: own,
    help: "lists the policies that the caller may read",
  },
  "acl.policy.self": { ...read, path: "/v1/acl/policy/self", access: own, help: "lists the policies of the caller" },
  "acl.policy.read": { ...read, path: "/v1/acl/policy/:name+", access: own, help: "shows a policy with its rules" },
  "acl.policy.put": {
    ...write,
    path: "/v1/acl/policy/:name+",
    access: management,
    bodyBytesMax: POLICY_BODY_BYTES_MAX,
    help: "creates or replaces a policy",
  },
  "acl.policy.delete": { ...deletion, path: "/v1/acl/policy/:name+", access: management, help: "deletes a policy" },
  "acl.roles.list": { ...read, path: "/v1/acl/roles", access: own, help: "lists the roles that the caller may read" },
  "acl.role.create": { ...write, path: "/v1/acl/role", access: management, help: "creates a role" },
  "acl.role.read": { ...read, path: "/v1/acl/role/:id", access: own, help: "shows a role" },
  "acl.role.named": { ...read, path: "/v1/acl/role/name/:name", access: own, help: "shows the role with this name" },
  "acl.role.update": { ...write, path: "/v1/acl/role/:id", access: management, help: "changes a role" },
  "acl.role.delete": { ...deletion, path: "/v1/acl/role/:id", access: management, help: "deletes a role" },
  "acl.tokens.list": {
    ...read,
    path: "/v1/acl/tokens",
    access: management,
    help: "lists tokens without their secrets",
  },
  "acl.token.create": { ...write, path: "/v1/acl/token", access: management, help: "creates a token" },
  "acl.token.read": { ...read, path: "/v1/acl/token/:id", access: own, help: "shows a token with its secret" },
  "acl.token.update": {
    ...write,
    path: "/v1/acl/token/:id",
    access: management,
    help: "changes the name and the permissions of a token",
  },
  "acl.token.delete": { ...deletion, path: "/v1/acl/token/:id", access: management, help: "deletes a token" },
  "acl.onetime.create": {
    ...write,
    path: "/v1/acl/token/onetime",
    access: own,
    help: "creates a one-time token that can be exchanged for the caller's ACL token",
  },
  "acl.onetime.exchange": {
    ...write,
    path: "/v1/acl/token/onetime/exchange",
    access: open,
    help: "exchanges a one-time token for the ACL token that created it",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
