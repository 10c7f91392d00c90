import { type Endpoint, READ, WRITE } from "./endpoint.ts";

const managed = { needsAcl: true, access: { scope: "management" } } as const;
const open = { needsAcl: true, access: { scope: "none" } } as const;

/** The endpoints for auth methods and binding rules, and for signing in with them. */
export const signInEndpoints = {
  "acl.auth-methods.list": {
    ...open,
    methods: READ,
    path: "/v1/acl/auth-methods",
    kind: "read",
    help: "lists the auth methods",
  },
  "acl.auth-method.create": {
    ...managed,
    methods: WRITE,
    path: "/v1/acl/auth-method",
    kind: "write",
    help: "creates an auth method",
  },
  "acl.auth-method.read": {
    ...managed,
    methods: READ,
    path: "/v1/acl/auth-method/:name",
    kind: "read",
    help: "reads an auth method",
  },
  "acl.auth-method.update": {
    ...managed,
    methods: WRITE,
    path: "/v1/acl/auth-method/:name",
    kind: "write",
    help: "updates an auth method",
  },
  "acl.auth-method.delete": {
    ...managed,
    methods: ["DELETE"],
    path: "/v1/acl/auth-method/:name",
    kind: "write",
    help: "deletes an auth method",
  },
  "acl.binding-rules.list": {
    ...managed,
    methods: READ,
    path: "/v1/acl/binding-rules",
    kind: "read",
    help: "lists the binding rules",
  },
  "acl.binding-rule.create": {
    ...managed,
    methods: WRITE,
    path: "/v1/acl/binding-rule",
    kind: "write",
    help: "creates a binding rule",
  },
  "acl.binding-rule.read": {
    ...managed,
    methods: READ,
    path: "/v1/acl/binding-rule/:id",
    kind: "read",
    help: "reads a binding rule",
  },
  "acl.binding-rule.update": {
    ...managed,
    methods: WRITE,
    path: "/v1/acl/binding-rule/:id",
    kind: "write",
    help: "updates a binding rule",
  },
  "acl.binding-rule.delete": {
    ...managed,
    methods: ["DELETE"],
    path: "/v1/acl/binding-rule/:id",
    kind: "write",
    help: "deletes a binding rule",
  },
  "acl.login": { ...open, methods: WRITE, path: "/v1/acl/login", kind: "write", help: "exchanges a JWT for a token" },
  "acl.oidc.begin": {
    ...open,
    methods: WRITE,
    path: "/v1/acl/oidc/auth-url",
    kind: "write",
    help: "returns the address at which a user signs in",
  },
  "acl.oidc.complete": {
    ...open,
    methods: WRITE,
    path: "/v1/acl/oidc/complete-auth",
    kind: "write",
    help: "exchanges the code of an OIDC provider for a token",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
