import { type Endpoint, inRegion, READ, WRITE } from "./endpoint.ts";

const id = { type: "text", help: "id of the server" } as const;
const refusal = {
  kind: "local",
  access: { scope: "none" },
  help: "refuses the request in the same way as Nomad",
} as const;

/** The endpoints for the servers of a region. */
export const clusterEndpoints = {
  "agent.join": {
    methods: WRITE,
    path: "/v1/agent/join",
    kind: "local",
    access: inRegion("agent:write"),
    query: { address: { type: "text", help: "gossip address of a server; may be repeated" } },
    help: "joins other servers",
  },
  "agent.forceLeave": {
    methods: WRITE,
    path: "/v1/agent/force-leave",
    kind: "local",
    access: inRegion("agent:write"),
    query: {
      node: { type: "text", help: "name of the server, with its region" },
      prune: { type: "bool", help: "also remove it from the list of members" },
    },
    help: "declares that a failed server has left",
  },
  "raft.configuration": {
    methods: READ,
    path: "/v1/operator/raft/configuration",
    kind: "read",
    access: { scope: "management" },
    help: "lists the servers in the Raft configuration",
  },
  "raft.configuration.write": { ...refusal, methods: WRITE, path: "/v1/operator/raft/configuration" },
  "raft.removePeer": {
    methods: ["DELETE"],
    path: "/v1/operator/raft/peer",
    kind: "write",
    access: { scope: "management" },
    query: { id },
    help: "removes a server from the Raft configuration",
  },
  "raft.transfer": {
    methods: WRITE,
    path: "/v1/operator/raft/transfer-leadership",
    kind: "write",
    access: { scope: "management" },
    query: { id, address: { type: "text", help: "RPC address of the server" } },
    help: "makes another server the leader",
  },
  "raft.unknown": { ...refusal, methods: READ, path: "/v1/operator/raft/:operation+" },
  "autopilot.read": {
    methods: READ,
    path: "/v1/operator/autopilot/configuration",
    kind: "read",
    access: inRegion("operator:read"),
    help: "the settings of autopilot",
  },
  "autopilot.write": {
    methods: WRITE,
    path: "/v1/operator/autopilot/configuration",
    kind: "write",
    access: inRegion("operator:write"),
    query: { cas: { type: "text", help: "change the settings only if they have this modify index" } },
    help: "changes the settings of autopilot",
  },
  "autopilot.delete": { ...refusal, methods: ["DELETE"], path: "/v1/operator/autopilot/configuration" },
  "autopilot.health": {
    methods: READ,
    path: "/v1/operator/autopilot/health",
    kind: "read",
    access: inRegion("operator:read"),
    help: "the health of the servers",
  },
  "operator.snapshot": {
    methods: READ,
    path: "/v1/operator/snapshot",
    kind: "read",
    access: inRegion("operator:snapshot-save"),
    help: "the state of the region as an archive",
  },
  "operator.restore": {
    methods: WRITE,
    path: "/v1/operator/snapshot",
    kind: "write",
    access: { scope: "management" },
    streamsBody: true,
    bodyBytesMax: 2 * 1024 ** 3,
    query: {
      force: { type: "bool", help: "accept a snapshot of another region, without tokens, or with unreadable keys" },
    },
    help: "replaces the state of the region with an archive",
  },
  // The path lies below that of `operator.upgradeCheck`, so that agents of release 0.1.0 forward the request.
  "operator.entryTypes": {
    methods: READ,
    path: "/v1/operator/upgrade-check/entry-types",
    kind: "read",
    access: inRegion("operator:read"),
    help: "the newest type of log entry that the region has written, or 0 if release 0.1.0 knows all its entries",
  },
  "operator.upgradeCheck": {
    methods: READ,
    path: "/v1/operator/upgrade-check/:check",
    kind: "read",
    access: inRegion("operator:read"),
    help: "the jobs and nodes that cannot log in to Vault with identities",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
