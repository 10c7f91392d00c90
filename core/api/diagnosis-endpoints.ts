import { type Endpoint, inRegion, READ, WRITE } from "./endpoint.ts";
import { parseBool, type QueryText } from "./query.ts";

const ofAgent = {
  node_id: { type: "text", help: "ask the agent of this node" },
  server_id: { type: "text", help: "ask the server with this name or id, or the `leader`" },
} as const;
const plain = { type: "bool", help: "send the lines instead of JSON frames" } as const;
const profile = {
  methods: READ,
  kind: "local",
  access: inRegion("agent:write"),
  query: { ...ofAgent, seconds: { type: "int", help: "how long to measure, 1 to 60; 1 by default" } },
} as const;

/** The endpoints about the process of one agent. Every agent answers them itself, even without a server. */
export const diagnosisEndpoints = {
  "agent.monitor": {
    methods: READ,
    path: "/v1/agent/monitor",
    kind: "stream",
    access: inRegion("agent:read"),
    query: {
      ...ofAgent,
      log_level: { type: "text", help: "the lowest level to send; `info` by default" },
      log_json: { type: "bool", help: "format the lines as JSON" },
      tail: { type: "int", help: "begin with this many of the latest lines, at most 1,000" },
      plain,
    },
    help: "follows the log of an agent",
  },
  "agent.monitor.export": {
    methods: READ,
    path: "/v1/agent/monitor/export",
    kind: "stream",
    access: inRegion("agent:read"),
    query: {
      ...ofAgent,
      on_disk: { type: "bool", help: "read the file that `log_file` names" },
      service_name: { type: "text", help: "read the journal of this systemd unit" },
      logs_since: { type: "text", help: "how far to go back in the journal; `72h` by default" },
      follow: { type: "bool", help: "continue while the journal grows" },
      plain,
    },
    help: "reads the earlier log of an agent",
  },
  "agent.host": {
    methods: READ,
    path: "/v1/agent/host",
    kind: "local",
    access: inRegion("agent:read"),
    query: ofAgent,
    help: "describes the machine of an agent",
  },
  "agent.profile": { ...profile, path: "/v1/agent/pprof/:id+", help: "takes a profile of an agent" },
  "debug.profile": { ...profile, path: "/debug/pprof/:id+", help: "is another path for profiles, with `enable_debug`" },
  "agent.reload": {
    methods: WRITE,
    path: "/v1/agent/reload",
    kind: "local",
    access: inRegion("agent:write"),
    query: ofAgent,
    help: "makes an agent read its log level and its certificates again",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;

export type DiagnosisName = keyof typeof diagnosisEndpoints;

export function isDiagnosis(endpoint: string): endpoint is DiagnosisName {
  return Object.hasOwn(diagnosisEndpoints, endpoint);
}

/** Collects the parameters that are passed to the agent under diagnosis. `id` comes from the request's path. */
export function diagnosisParameters(endpoint: DiagnosisName, id: string, query: QueryText): Record<string, string> {
  const names = Object.keys(diagnosisEndpoints[endpoint].query);
  return { ...Object.fromEntries(names.map((name) => [name, query(name) ?? ""])), id };
}

/** Returns the content type of an answer, or undefined if the answer has no body. */
export function diagnosisContentType(endpoint: DiagnosisName, id: string, query: QueryText): string | undefined {
  if (endpoint === "agent.reload") return undefined;
  const isLog = diagnosisEndpoints[endpoint].kind === "stream";
  const isText = isLog ? parseBool(query("plain") ?? "") : id === "cmdline" || id === "goroutine";
  return isText ? "text/plain; charset=utf-8" : "application/json";
}
