import { admissionEndpoints } from "./admission-endpoints.ts";
import { meshEndpoints } from "./mesh-endpoints.ts";
import {
  allOf,
  BODY_BYTES_MAX,
  byQuery,
  type Endpoint,
  inNamespace,
  inNamespaceOf,
  inRegion,
  JOB_BYTES_MAX,
  type Method,
  KNOWN_ROWS,
  READ,
  WRITE,
} from "./endpoint.ts";
import { clientEndpoints } from "./client-endpoints.ts";
import { clusterEndpoints } from "./cluster-endpoints.ts";
import { diagnosisEndpoints } from "./diagnosis-endpoints.ts";
import { keyringEndpoints } from "./keyring-endpoints.ts";
import { nodeEndpoints, nodeRead } from "./node-endpoints.ts";
import { csiEndpoints } from "./csi-endpoints.ts";
import { parseBool, type QueryText } from "./query.ts";
import { progressiveEndpoints } from "./progressive-endpoints.ts";
import { scalingEndpoints } from "./scaling-endpoints.ts";
import { quotaEndpoints } from "./quota-endpoints.ts";
import { regionEndpoints } from "./region-endpoints.ts";
import { operatorEndpoints } from "./operator-endpoints.ts";
import { rolloutEndpoints } from "./rollout-endpoints.ts";
import { serviceEndpoints } from "./service-endpoints.ts";
import { sharingEndpoints } from "./sharing-endpoints.ts";
import { signInEndpoints } from "./sign-in-endpoints.ts";
import { timelineEndpoints } from "./timeline-endpoints.ts";
import { tokenEndpoints } from "./token-endpoints.ts";
import { uiEndpoints } from "./ui-endpoints.ts";
import { variableEndpoints } from "./variable-endpoints.ts";
import { volumeEndpoints } from "./volume-endpoints.ts";

const readJob = inNamespace("read-job");
const agentRead = inRegion("agent:read");
const open = { scope: "none" } as const;
const management = { scope: "management" } as const;
const registration = { scope: "registration" } as const;
const isPurge = (query: QueryText): boolean => parseBool(query("purge") ?? "") === true;
const READ_OR_WRITE: readonly Method[] = ["GET", "PUT", "POST"];

/** Lists every endpoint. Routing, access checks, help and documentation are derived from this table. */
export const endpoints = {
  ...csiEndpoints,
  ...regionEndpoints,
  "jobs.list": {
    methods: READ,
    path: "/v1/jobs",
    kind: "read",
    access: inNamespaceOf("list", "list-jobs"),
    query: { meta: { type: "bool", help: "include each job's meta" } },
    help: "lists jobs",
  },
  "jobs.register": {
    methods: WRITE,
    path: "/v1/jobs",
    kind: "write",
    access: allOf(inNamespaceOf("job", "submit-job", "register-job"), registration),
    bodyBytesMax: JOB_BYTES_MAX,
    help: "registers a job",
  },
  "jobs.parse": {
    methods: WRITE,
    path: "/v1/jobs/parse",
    kind: "local",
    access: inNamespace("parse-job", "submit-job"),
    query: { diagnostics: { type: "bool", help: "answer {Job, Diagnostics}, with every problem as data" } },
    bodyBytesMax: JOB_BYTES_MAX,
    help: "converts a job file to the JSON form of the API",
  },
  "job.validate": {
    methods: WRITE,
    path: "/v1/validate/job",
    kind: "read",
    access: inNamespaceOf("job", "read-job"),
    bodyBytesMax: JOB_BYTES_MAX,
    help: "checks a job without registering it",
  },
  "job.plan": {
    methods: WRITE,
    path: "/v1/job/:id+/plan",
    kind: "write",
    access: inNamespaceOf("job", "submit-job", "plan-job"),
    bodyBytesMax: JOB_BYTES_MAX,
    help: "shows what registering a job would change",
  },
  "job.revert": {
    methods: WRITE,
    path: "/v1/job/:id+/revert",
    kind: "write",
    access: allOf(inNamespace("submit-job", "revert-job"), registration),
    help: "registers an earlier version of a job again",
  },
  "job.read": { methods: READ, path: "/v1/job/:id+", kind: "read", access: readJob, help: "reads a job" },
  "job.update": {
    methods: WRITE,
    path: "/v1/job/:id+",
    kind: "write",
    access: allOf(inNamespaceOf("job", "submit-job", "register-job"), registration),
    bodyBytesMax: JOB_BYTES_MAX,
    help: "registers a job under its id",
  },
  "job.deregister": {
    methods: ["DELETE"],
    path: "/v1/job/:id+",
    kind: "write",
    access: byQuery(
      isPurge,
      inNamespace("submit-job", "purge-job"),
      inNamespace("submit-job", "deregister-job", "purge-job"),
    ),
    query: {
      purge: { type: "bool", help: "remove the job and its history at once" },
      global: { type: "bool", help: "stop the job in every region of a multi-region job" },
      no_shutdown_delay: { type: "bool", help: "stop without waiting for shutdown_delay" },
      eval_priority: { type: "int", help: "priority of the evaluation, 1 to 100" },
    },
    help: "stops a job",
  },
  "job.allocations": {
    methods: READ,
    path: "/v1/job/:id+/allocations",
    kind: "read",
    access: readJob,
    query: { all: { type: "bool", help: "include allocations of earlier jobs with this id" }, ...KNOWN_ROWS },
    help: "lists a job's allocations",
  },
  "job.evaluations": {
    methods: READ,
    path: "/v1/job/:id+/evaluations",
    kind: "read",
    access: readJob,
    help: "lists a job's evaluations",
  },
  "job.deployments": {
    methods: READ,
    path: "/v1/job/:id+/deployments",
    kind: "read",
    access: readJob,
    query: { all: { type: "bool", help: "include deployments of earlier jobs with this id" } },
    help: "lists a job's deployments",
  },
  "job.deployment": {
    methods: READ,
    path: "/v1/job/:id+/deployment",
    kind: "read",
    access: readJob,
    help: "reads a job's latest deployment",
  },
  ...rolloutEndpoints,
  "job.why": {
    methods: READ,
    path: "/v1/job/:id+/why",
    kind: "read",
    access: byQuery((query) => Boolean(query("node")), allOf(readJob, nodeRead), readJob),
    query: {
      group: { type: "text", help: "explain only this task group" },
      node: { type: "text", help: "the id of a node; explain only this one, even if the job needs no further place" },
    },
    help: "explains why a job does not run completely",
  },
  "job.summary": {
    methods: READ_OR_WRITE,
    path: "/v1/job/:id+/summary",
    kind: "read",
    access: readJob,
    help: "counts a job's allocations by status",
  },
  "job.versions": {
    methods: READ_OR_WRITE,
    path: "/v1/job/:id+/versions",
    kind: "read",
    access: readJob,
    query: {
      diffs: { type: "bool", help: "include the changes of each version" },
      diff_version: { type: "int", help: "compare each version with this one" },
      diff_tag: { type: "text", help: "compare each version with the one that has this tag" },
    },
    help: "lists a job's versions",
  },
  "job.stable": {
    methods: WRITE,
    path: "/v1/job/:id+/stable",
    kind: "write",
    access: inNamespace("submit-job", "stable-job"),
    help: "marks a version of a job as stable or not",
  },
  "job.tag": {
    methods: WRITE,
    path: "/v1/job/:id/versions/:name/tag",
    kind: "write",
    access: inNamespace("submit-job", "tag-job-version"),
    help: "gives a version of a job a tag",
  },
  "job.untag": {
    methods: ["DELETE"],
    path: "/v1/job/:id/versions/:name/tag",
    kind: "write",
    access: inNamespace("submit-job", "tag-job-version"),
    help: "removes a tag from a version of a job",
  },
  "job.submission": {
    methods: READ_OR_WRITE,
    path: "/v1/job/:id+/submission",
    kind: "read",
    access: readJob,
    query: { version: { type: "int", help: "the version whose job file to read" } },
    help: "reads the file from which a version was registered",
  },
  "job.evaluate": {
    methods: WRITE,
    path: "/v1/job/:id+/evaluate",
    kind: "write",
    access: inNamespace("submit-job", "evaluate-job"),
    help: "evaluates a job again",
  },
  "job.periodic.force": {
    methods: WRITE,
    path: "/v1/job/:id+/periodic/force",
    kind: "write",
    access: inNamespace("dispatch-job", "submit-job", "force-periodic-job"),
    help: "launches a periodic job now",
  },
  "job.dispatch": {
    methods: WRITE,
    path: "/v1/job/:id+/dispatch",
    kind: "write",
    access: allOf(inNamespace("dispatch-job"), registration),
    query: { idempotency_token: { type: "text", help: "dispatch only once with this text" } },
    help: "starts a parameterized job",
  },
  "job.dispatch.payload": {
    methods: WRITE,
    path: "/v1/job/:id+/dispatch/payload",
    kind: "write",
    access: allOf(inNamespace("dispatch-job"), registration),
    query: { idempotency_token: { type: "text", help: "dispatch only once with this text" } },
    help: "starts a parameterized job with the body as its payload",
  },
  "job.scale.status": {
    methods: READ,
    path: "/v1/job/:id+/scale",
    kind: "read",
    access: inNamespace("read-job", "read-job-scaling"),
    help: "reads the counts of a job's groups and the events that changed them",
  },
  "job.scale": {
    methods: WRITE,
    path: "/v1/job/:id+/scale",
    kind: "write",
    access: allOf(inNamespace("scale-job", "submit-job"), registration),
    help: "changes the count of a group",
  },
  ...scalingEndpoints,
  "allocations.list": {
    methods: READ,
    path: "/v1/allocations",
    kind: "read",
    access: inNamespaceOf("list", "read-job"),
    query: {
      resources: { type: "bool", help: "include the resources of each allocation" },
      task_states: { type: "bool", help: "include the states of the tasks (default true)" },
    },
    help: "lists allocations",
  },
  "allocation.read": {
    methods: READ,
    path: "/v1/allocation/:id",
    kind: "read",
    access: inNamespaceOf("allocation", "read-job"),
    help: "reads an allocation",
  },
  "evaluations.list": {
    methods: READ,
    path: "/v1/evaluations",
    kind: "read",
    access: inNamespaceOf("list", "read-job"),
    query: {
      status: { type: "text", help: "list only evaluations with this status" },
      job: { type: "text", help: "list only evaluations of this job" },
    },
    help: "lists evaluations",
  },
  "evaluations.count": {
    methods: READ,
    path: "/v1/evaluations/count",
    kind: "read",
    access: inNamespaceOf("list", "read-job"),
    help: "counts evaluations",
  },
  "evaluation.read": {
    methods: READ,
    path: "/v1/evaluation/:id",
    kind: "read",
    access: inNamespaceOf("evaluation", "read-job"),
    query: { related: { type: "bool", help: "include the evaluations that caused it or that it caused" } },
    help: "reads an evaluation",
  },
  "evaluation.allocations": {
    methods: READ,
    path: "/v1/evaluation/:id/allocations",
    kind: "read",
    access: inNamespaceOf("evaluation", "read-job"),
    query: KNOWN_ROWS,
    help: "lists the allocations that an evaluation created or changed",
  },
  "deployments.list": {
    methods: READ,
    path: "/v1/deployments",
    kind: "read",
    access: inNamespaceOf("list", "read-job"),
    help: "lists deployments",
  },
  "deployment.read": {
    methods: READ,
    path: "/v1/deployment/:id",
    kind: "read",
    access: inNamespaceOf("deployment", "read-job"),
    help: "reads a deployment",
  },
  "deployment.allocations": {
    methods: READ,
    path: "/v1/deployment/allocations/:id",
    kind: "read",
    access: inNamespaceOf("deployment", "read-job"),
    query: KNOWN_ROWS,
    help: "lists a deployment's allocations",
  },
  "deployment.fail": {
    methods: WRITE,
    path: "/v1/deployment/fail/:id",
    kind: "write",
    access: inNamespaceOf("deployment", "submit-job", "fail-deployment"),
    help: "ends a deployment as failed",
  },
  "deployment.pause": {
    methods: WRITE,
    path: "/v1/deployment/pause/:id",
    kind: "write",
    access: inNamespaceOf("deployment", "submit-job", "pause-deployment"),
    help: "pauses a deployment, or continues it",
  },
  "deployment.promote": {
    methods: WRITE,
    path: "/v1/deployment/promote/:id",
    kind: "write",
    access: inNamespaceOf("deployment", "submit-job", "promote-deployment"),
    help: "promotes the canaries of a deployment",
  },
  "deployment.unblock": {
    methods: WRITE,
    path: "/v1/deployment/unblock/:id",
    kind: "write",
    access: inNamespaceOf("deployment", "submit-job", "unblock-deployment"),
    help: "continues a deployment that waits for other regions",
  },
  "deployment.health": {
    methods: WRITE,
    path: "/v1/deployment/allocation-health/:id",
    kind: "write",
    access: inNamespaceOf("deployment", "submit-job", "set-alloc-health-deployment"),
    help: "sets the health of allocations by hand",
  },
  ...progressiveEndpoints,
  ...nodeEndpoints,
  ...serviceEndpoints,
  ...admissionEndpoints,
  ...meshEndpoints,
  ...clusterEndpoints,
  ...diagnosisEndpoints,
  ...variableEndpoints,
  ...volumeEndpoints,
  "agent.self": {
    methods: READ,
    path: "/v1/agent/self",
    kind: "local",
    access: agentRead,
    help: "configuration and statistics of this agent",
  },
  "agent.health": {
    methods: READ,
    path: "/v1/agent/health",
    kind: "local",
    access: open,
    query: { type: { type: "text", help: "client or server" } },
    help: "tells whether this agent is healthy",
  },
  "metrics.read": {
    methods: READ,
    path: "/v1/metrics",
    kind: "local",
    access: open,
    query: { format: { type: "text", help: "prometheus" } },
    help: "the metrics of this agent",
  },
  "agent.members": {
    methods: READ,
    path: "/v1/agent/members",
    kind: "local",
    access: nodeRead,
    help: "lists the servers that this agent knows",
  },
  "status.leader": {
    methods: READ,
    path: "/v1/status/leader",
    kind: "local",
    access: open,
    help: "address of the leader",
  },
  "status.peers": {
    methods: READ,
    path: "/v1/status/peers",
    kind: "local",
    access: open,
    help: "addresses of the voters",
  },
  "regions.list": { methods: READ, path: "/v1/regions", kind: "local", access: open, help: "names of the regions" },
  "system.gc": {
    methods: WRITE,
    path: "/v1/system/gc",
    kind: "write",
    access: management,
    help: "removes jobs, evaluations, allocations and nodes that have ended",
  },
  ...keyringEndpoints,
  ...quotaEndpoints,
  ...operatorEndpoints,
  ...clientEndpoints,
  ...sharingEndpoints,
  ...signInEndpoints,
  ...timelineEndpoints,
  ...tokenEndpoints,
  "acl.token.self": {
    methods: READ,
    path: "/v1/acl/token/self",
    kind: "read",
    access: { scope: "caller" },
    help: "the caller's own token",
  },
  "openid.configuration": {
    methods: READ,
    path: "/.well-known/openid-configuration",
    kind: "local",
    access: open,
    help: "OpenID Connect discovery",
  },
  "openapi.read": { methods: READ, path: "/v1/openapi.json", kind: "local", access: open, help: "describes this API" },
  ...uiEndpoints,
} as const satisfies Readonly<Record<string, Endpoint>>;

export type EndpointName = keyof typeof endpoints;

export function bodyBytesMax(name: EndpointName): number {
  const endpoint: Endpoint = endpoints[name];
  return endpoint.bodyBytesMax ?? BODY_BYTES_MAX;
}

/** Drover refuses these routes, like the community edition of Nomad. */
export const enterpriseRoutes: readonly string[] = [
  "/v1/sentinel/policies",
  "/v1/sentinel/policy/:name",
  "/v1/recommendations",
  "/v1/recommendation",
  "/v1/recommendation/:id",
  "/v1/recommendations/apply",
  "/v1/operator/utilization",
];
