import { MESH_WATCH_BYTES_MAX } from "#core/model";
import { type Endpoint, inNamespace, inNamespaceOf, inRegion, READ, WRITE } from "./endpoint.ts";

const read = inNamespace("read-job", "read-mesh");
const list = inNamespaceOf("list", "read-job", "read-mesh");
const write = inNamespace("submit-job", "write-mesh");

const cas = { type: "int", help: "only if the entry has this modify index; 0 means that it must not exist" } as const;
const pair = {
  source: { type: "text", help: "the calling service, as `NAME` or `NAMESPACE/NAME`" },
  destination: { type: "text", help: "the called service, which is in the namespace of the request" },
} as const;

/** The endpoints of the native service mesh. */
export const meshEndpoints = {
  "mesh.entries.list": {
    methods: READ,
    path: "/v1/mesh/config",
    kind: "read",
    access: list,
    query: { kind: { type: "text", help: "only entries of this kind" } },
    help: "lists configuration entries",
  },
  "mesh.entry.put": {
    methods: WRITE,
    path: "/v1/mesh/config",
    kind: "write",
    access: write,
    query: { cas },
    bodyBytesMax: 256 * 1024,
    help: "creates or replaces a configuration entry",
  },
  "mesh.entry.read": {
    methods: READ,
    path: "/v1/mesh/config/:kind/:name",
    kind: "read",
    access: read,
    help: "reads a configuration entry",
  },
  "mesh.entry.delete": {
    methods: ["DELETE"],
    path: "/v1/mesh/config/:kind/:name",
    kind: "write",
    access: write,
    query: { cas },
    help: "deletes a configuration entry",
  },
  "mesh.intentions.list": {
    methods: READ,
    path: "/v1/mesh/intentions",
    kind: "read",
    access: list,
    help: "lists intentions",
  },
  "mesh.intention.put": {
    methods: WRITE,
    path: "/v1/mesh/intention",
    kind: "write",
    access: write,
    query: { ...pair, replace: { type: "bool", help: "replaces the intention if it exists" } },
    help: "creates an intention",
  },
  "mesh.intention.delete": {
    methods: ["DELETE"],
    path: "/v1/mesh/intention",
    kind: "write",
    access: write,
    query: pair,
    help: "deletes an intention",
  },
  "mesh.intentions.check": {
    methods: READ,
    path: "/v1/mesh/intentions/check",
    kind: "read",
    access: read,
    query: {
      ...pair,
      path: { type: "text", help: "the path of the HTTP request; `/` by default" },
      method: { type: "text", help: "the method of the HTTP request; `GET` by default" },
      headers: { type: "text", help: "the headers of the HTTP request, as lines of the form `NAME: VALUE`" },
    },
    help: "says whether one service may call another",
  },
  "mesh.chain.read": {
    methods: READ,
    path: "/v1/mesh/chain/:name",
    kind: "read",
    access: read,
    help: "shows the discovery chain of a service",
  },
  "mesh.proxies.list": {
    methods: READ,
    path: "/v1/mesh/proxies/:name",
    kind: "read",
    access: read,
    help: "lists the addresses at which the mesh reaches a service",
  },
  "mesh.roots.list": {
    methods: READ,
    path: "/v1/mesh/ca/roots",
    kind: "read",
    access: { scope: "caller" },
    help: "lists the root certificates of the mesh",
  },
  "mesh.roots.rotate": {
    methods: WRITE,
    path: "/v1/mesh/ca/rotate",
    kind: "write",
    access: inRegion("operator:keyring-rotate"),
    query: { revoke: { type: "bool", help: "stops trusting the earlier roots at once" } },
    help: "replaces the root certificate of the mesh",
  },
  "mesh.certificate.sign": {
    methods: ["POST"],
    path: "/v1/mesh/ca/sign",
    kind: "write",
    access: { scope: "caller" },
    help: "signs the certificate of a service for the node that runs it",
  },
  "mesh.traffic.report": {
    methods: ["POST"],
    path: "/v1/mesh/traffic",
    kind: "read",
    access: { scope: "caller" },
    bodyBytesMax: 4 * 1024 * 1024,
    help: "tells the leader what the proxies of a node have measured for progressive deployments",
  },
  "mesh.watch": {
    methods: ["POST"],
    path: "/v1/mesh/watch",
    kind: "read",
    access: { scope: "caller" },
    bodyBytesMax: MESH_WATCH_BYTES_MAX,
    help: "tells a node about the changes that its proxies need",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
