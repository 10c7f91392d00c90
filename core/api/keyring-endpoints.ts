import { type Endpoint, inRegion, READ, WRITE } from "./endpoint.ts";

/** The endpoints for root keys, the tokens that they sign, and gossip keys. */
export const keyringEndpoints = {
  "keyring.list": {
    methods: READ,
    path: "/v1/operator/keyring/keys",
    kind: "read",
    access: inRegion("operator:keyring-read"),
    help: "lists the root keys",
  },
  "keyring.rotate": {
    methods: WRITE,
    path: "/v1/operator/keyring/rotate",
    kind: "write",
    access: inRegion("operator:keyring-rotate"),
    query: {
      full: { type: "bool", help: "encrypt all variables again with the new key" },
      publish_time: { type: "text", help: "time at which the key becomes active, in nanoseconds since 1970" },
    },
    help: "creates a new root key",
  },
  "keyring.remove": {
    methods: ["DELETE"],
    path: "/v1/operator/keyring/key/:id",
    kind: "write",
    access: inRegion("operator:keyring-delete"),
    query: { force: { type: "bool", help: "remove the key even if it is in use" } },
    help: "removes a root key",
  },
  "keyring.export": {
    methods: READ,
    path: "/v1/operator/keyring/export",
    kind: "read",
    access: { scope: "management" },
    help: "the wrapping keys and gossip keys, which a backup needs besides the snapshot",
  },
  // Listing and installing gossip keys needs a management token. Without TLS, a caller who knows such a key can join as
  // a server and read every token.
  "agent.keyring.list": {
    methods: [...READ, ...WRITE],
    path: "/v1/agent/keyring/list",
    kind: "local",
    access: { scope: "management" },
    help: "lists the gossip encryption keys",
  },
  "agent.keyring.install": {
    methods: WRITE,
    path: "/v1/agent/keyring/install",
    kind: "write",
    access: { scope: "management" },
    help: "installs a gossip encryption key",
  },
  "agent.keyring.use": {
    methods: WRITE,
    path: "/v1/agent/keyring/use",
    kind: "write",
    access: inRegion("agent:write"),
    help: "changes the primary gossip encryption key",
  },
  "agent.keyring.remove": {
    methods: WRITE,
    path: "/v1/agent/keyring/remove",
    kind: "write",
    access: inRegion("agent:write"),
    help: "removes a gossip encryption key",
  },
  "openid.keys": {
    methods: READ,
    path: "/.well-known/jwks.json",
    kind: "read",
    access: { scope: "none" },
    help: "the public keys that verify identities",
  },
  "node.introduce": {
    methods: WRITE,
    path: "/v1/acl/identity/client-introduction-token",
    kind: "write",
    access: inRegion("node:write"),
    help: "creates a token with which new nodes register",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
