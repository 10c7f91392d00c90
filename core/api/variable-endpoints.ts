import { type Endpoint, READ, WRITE } from "./endpoint.ts";

/** The body limit is well above the size of a variable, because JSON may need six characters for each byte. */
const VARIABLE_BODY_BYTES_MAX = 512 * 1024;

const path = "/v1/var/:path+";
const cas = {
  type: "int",
  help: "only if the variable has this modify index; 0 means that it must not exist",
} as const;

export const variableEndpoints = {
  "variables.list": {
    methods: READ,
    path: "/v1/vars",
    kind: "read",
    access: { scope: "variable", capability: "list" },
    help: "lists variables without their items",
  },
  "variable.read": {
    methods: READ,
    path,
    kind: "read",
    access: { scope: "variable", capability: "read" },
    help: "shows a variable with its items",
  },
  "variable.put": {
    methods: WRITE,
    path,
    kind: "write",
    access: { scope: "variable", capability: "write" },
    query: {
      cas,
      "lock-acquire": { type: "bool", help: "locks the variable" },
      "lock-renew": { type: "bool", help: "starts the TTL of the lock again" },
      "lock-release": { type: "bool", help: "unlocks the variable" },
    },
    bodyBytesMax: VARIABLE_BODY_BYTES_MAX,
    help: "creates, replaces, locks or unlocks a variable",
  },
  "variable.delete": {
    methods: ["DELETE"],
    path,
    kind: "write",
    access: { scope: "variable", capability: "destroy" },
    query: { cas },
    help: "deletes a variable",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
