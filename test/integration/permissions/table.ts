/**
 * Says who may use each endpoint. It was written from https://developer.hashicorp.com/nomad/api-docs, from recorded answers
 * of Nomad, and from Drover's documentation. Never copy from core/api, because the two tables check each other.
 */
import { IN_NAMESPACE, words } from "./grants.ts";
import { admissionPolicy, authMethod, bindingRule, hostVolume, idleJob, mounting, quota } from "./objects.ts";
import { GOSSIP_KEY } from "./region.ts";

export interface Row {
  readonly methods: readonly string[];
  /** In the path, the body and `shows`, a name in angle brackets stands for a real object from objects.ts. */
  readonly path: string;
  /** The grants that a caller needs, such as `a b + c` (see `clausesOf`). The prefix `is:` marks a kind of caller. */
  readonly needs: string;
  readonly body?: object;
  /**
   * A string that the answer must contain for the request to count as allowed. It is for endpoints that filter their
   * answer instead of returning an error.
   */
  readonly shows?: string;
  /** Whether the object is addressed by a random id. A "not found" answer then also counts as a refusal. */
  readonly isById?: boolean;
  /** Matches the status and the text that an allowed caller gets, if that is not a success. */
  readonly answers?: RegExp;
  /** Matches a refusal that does not have the status 403. */
  readonly refusal?: RegExp;
}

/**
 * Creates a row from a string such as `GET,WRITE /v1/jobs`. The method `WRITE` stands for `PUT` and `POST`. Requests go
 * to the namespace `team` unless they name another.
 */
function row(request: string, needs: string, more: Partial<Row> = {}): Row {
  const [methods = "", path = ""] = request.replace("WRITE", "PUT,POST").split(" ");
  const namespace = path.includes("namespace=") ? "" : `${path.includes("?") ? "&" : "?"}namespace=team`;
  return { methods: methods.split(","), path: path + namespace, needs, ...more };
}

const byId = (request: string, needs: string, more: Partial<Row> = {}): Row =>
  row(request, needs, { isById: true, ...more });
const notBuilt = (request: string, needs: string, more: Partial<Row> = {}): Row =>
  row(request, needs, { answers: /^501 /, ...more });

function list(request: string, needs: string, shows: string): Row[] {
  return ["team", "*"].map((name) =>
    row(`${request}${request.includes("?") ? "&" : "?"}namespace=${name}`, needs, { shows }),
  );
}

const NOTHING = "";
const MANAGEMENT = "is:management";
const REGISTER = "submit-job register-job";
const ANY_IN_NAMESPACE = IN_NAMESPACE.join(" ");
const idle = idleJob("idle");
const scaling = { Target: { Group: "work" }, Count: 0 };

const jobs = [
  ...list("GET /v1/jobs?prefix=web", "list-jobs", '"web"'),
  ...list("GET,POST /v1/jobs/statuses", "read-job", '"web"'),
  row("WRITE /v1/jobs", REGISTER, { body: idle }),
  row("PUT /v1/jobs?namespace=", REGISTER, { body: idle }),
  row("PUT /v1/jobs?namespace=", REGISTER, {
    body: { ...idleJob("idle", { Namespace: "default" }), Namespace: "team" },
  }),
  row("PUT /v1/jobs", `${REGISTER} + sentinel-override`, { body: { ...idle, PolicyOverride: true } }),
  row("PUT /v1/jobs", `${REGISTER} + host_volume:mount-readwrite`, { body: idleJob("mounts", {}, mounting({})) }),
  row("PUT /v1/jobs", `${REGISTER} + host_volume:mount-readonly host_volume:mount-readwrite`, {
    body: idleJob("mounts", {}, mounting({ ReadOnly: true })),
  }),
  row("WRITE /v1/jobs/parse", "parse-job submit-job", { body: { JobHCL: 'job "a" {}' } }),
  row("WRITE /v1/validate/job", "read-job", { body: idle }),
  row("GET /v1/job/web", "read-job"),
  row("WRITE /v1/job/idle", REGISTER, { body: idle }),
  row("DELETE /v1/job/<newJob>", "submit-job purge-job deregister-job"),
  row("DELETE /v1/job/<newJob>?purge=true", "submit-job purge-job"),
  row("WRITE /v1/job/idle/plan", "submit-job plan-job", { body: idle }),
  row("PUT /v1/job/idle/plan?namespace=", "submit-job plan-job", { body: idle }),
  row("WRITE /v1/job/<newJob>/evaluate", "submit-job evaluate-job"),
  ...["allocations", "evaluations", "deployments", "deployment", "services", "actions", "why"].map((part) =>
    row(`GET /v1/job/web/${part}`, "read-job"),
  ),
  row("GET /v1/job/web/rollout", "read-job", { answers: /^404 rollout not found/ }),
  ...["summary", "versions", "submission?version=0"].map((part) => row(`GET,WRITE /v1/job/source/${part}`, "read-job")),
  row("WRITE /v1/job/<newVersion>/revert", "submit-job revert-job", { body: { JobID: "<newVersion>", JobVersion: 0 } }),
  row("WRITE /v1/job/source/stable", "submit-job stable-job", {
    body: { JobID: "source", JobVersion: 0, Stable: true },
  }),
  row("WRITE /v1/job/parameterized/dispatch", "dispatch-job", { body: {} }),
  row("WRITE /v1/job/parameterized/dispatch/payload", "dispatch-job", { body: {} }),
  row("WRITE /v1/job/periodic/periodic/force", "dispatch-job submit-job force-periodic-job"),
  row("GET /v1/job/web/scale", "read-job read-job-scaling"),
  row("WRITE /v1/job/<newJob>/scale", "scale-job submit-job", { body: scaling }),
  row("PUT /v1/job/<newJob>/scale", "scale-job submit-job + sentinel-override", {
    body: { ...scaling, PolicyOverride: true },
  }),
  row("WRITE /v1/job/<newJob>/versions/good/tag", "submit-job tag-job-version", { body: { Version: 0 } }),
  row("DELETE /v1/job/<newTag>/versions/good/tag", "submit-job tag-job-version"),
  ...list("GET /v1/scaling/policies", "list-scaling-policies list-jobs + list-scaling-policies read-job", "<scaling>"),
  byId("GET /v1/scaling/policy/<scaling>", "read-scaling-policy list-jobs + read-scaling-policy read-job"),
  ...list("GET /v1/scaling/statuses", "read-job read-job-scaling", "<scaling>"),
];

const FILE = "<alloc>?path=alloc/logs/main.stdout.0";
const allocations = [
  ...list("GET /v1/allocations?prefix=<alloc>", "read-job", "<alloc>"),
  ...["", "/services", "/checks"].map((part) => byId(`GET /v1/allocation/<alloc>${part}`, "read-job")),
  ...["checks", "proxies", "stats", "templates"].map((part) =>
    byId(`GET /v1/client/allocation/<alloc>/${part}`, "read-job"),
  ),
  byId("GET /v1/client/allocation/<alloc>/pause?task=main", "read-job", { answers: /has no schedule/ }),
  byId("WRITE /v1/client/allocation/<alloc>/render-templates", "alloc-lifecycle"),
  byId("WRITE /v1/allocation/<newAlloc>/stop", "alloc-lifecycle"),
  // The restart of the previous caller may still be under way.
  byId("WRITE /v1/client/allocation/<restarted>/restart", "alloc-lifecycle", { body: {}, answers: /^200|not running/ }),
  byId("WRITE /v1/client/allocation/<alloc>/signal", "alloc-lifecycle", { body: { Task: "main", Signal: "SIGCONT" } }),
  byId("WRITE,GET /v1/client/allocation/<alloc>/gc", "submit-job gc-allocation", { answers: /not eligible for GC/ }),
  byId("WRITE /v1/client/allocation/<alloc>/pause", "submit-job pause-allocation", {
    body: { Task: "main", ScheduleState: "run" },
    answers: /has no schedule/,
  }),
  // The task is not isolated, so running a command in it also needs `alloc-node-exec`.
  byId(
    'WS,HANDSHAKE /v1/client/allocation/<alloc>/exec?task=main&command=["/bin/sh","-c","echo>>local/commands"]',
    "alloc-exec + alloc-node-exec",
  ),
  byId("WS,HANDSHAKE /v1/job/web/action?task=main&action=note&allocID=<alloc>", "alloc-exec + alloc-node-exec"),
  byId("GET /v1/client/allocation/<alloc>/snapshot", "read-fs", { answers: /^501 / }),
  byId("GET /v1/client/fs/ls/<alloc>", "read-fs"),
  byId(`GET /v1/client/fs/stat/${FILE}`, "read-fs"),
  byId(`GET /v1/client/fs/cat/${FILE}`, "read-fs", { shows: "output" }),
  byId(`GET /v1/client/fs/readat/${FILE}&offset=0&limit=6`, "read-fs", { shows: "output" }),
  byId(`GET /v1/client/fs/stream/${FILE}&follow=false`, "read-fs"),
  byId("GET /v1/client/fs/logs/<alloc>?task=main&type=stdout", "read-logs read-fs"),
  row("GET /v1/client/fs/other/<alloc>", NOTHING, { answers: /^404 Invalid method/ }),
  byId("WRITE /v1/client/logs/pages?node_id=<node>", "read-logs read-fs", {
    body: { Namespace: "team", Logs: [{ AllocID: "<alloc>", Task: "main", Type: "stdout" }] },
    shows: "output",
  }),
  ...list("GET /v1/client/logs/kept?job=collected", "read-logs read-fs", "<collected>"),
];

function deploymentAction(action: string, capability: string, body: object = {}): Row {
  const request = `WRITE /v1/deployment/${action}/<newDeployment>`;
  return byId(request, `submit-job ${capability}-deployment`, { body: { DeploymentID: "<newDeployment>", ...body } });
}

const scheduling = [
  ...list("GET /v1/evaluations?prefix=<evaluation>", "read-job", "<evaluation>"),
  ...list("GET /v1/evaluations/count?prefix=<evaluation>", "read-job", '"Count":1'),
  row("DELETE /v1/evaluations", MANAGEMENT, { body: { EvalIDs: ["<evaluation>"] }, answers: /broker must be paused/ }),
  byId("GET /v1/evaluation/<evaluation>", "read-job"),
  byId("GET /v1/evaluation/<evaluation>/allocations", "read-job", { shows: '"placed"' }),
  ...list("GET /v1/deployments?prefix=<deployment>", "read-job", "<deployment>"),
  byId("GET /v1/deployment/<deployment>", "read-job"),
  byId("GET /v1/deployment/allocations/<deployment>", "read-job", { shows: '"placed"' }),
  ...list("GET /v1/event/timelines?prefix=<deployment>", "read-job", "<deployment>"),
  byId("GET /v1/event/timeline/<deployment>", "read-job"),
  deploymentAction("fail", "fail"),
  deploymentAction("pause", "pause", { Pause: true }),
  deploymentAction("promote", "promote", { All: true }),
  deploymentAction("unblock", "unblock"),
  deploymentAction("abort", "fail"),
  ...["skip", "approve"].map((action) => ({ ...deploymentAction(action, "promote"), answers: /moves no traffic/ })),
  deploymentAction("allocation-health", "set-alloc-health", { HealthyAllocationIDs: ["<newAlloc>"] }),
];

const nodes = [
  row("GET /v1/nodes?prefix=<node>", "node:read"),
  row("GET /v1/node/<node>", "node:read"),
  row("GET /v1/node/<node>/allocations", "node:read + read-job", { shows: "<alloc>" }),
  row("WRITE /v1/node/<spareNode>/evaluate", "node:write"),
  row("WRITE /v1/node/<newNode>/drain", "node:write", { body: { DrainSpec: { Deadline: 0 } } }),
  row("WRITE /v1/node/<newNode>/eligibility", "node:write", { body: { Eligibility: "ineligible" } }),
  row("WRITE /v1/node/<newNode>/purge", "node:write"),
  row("GET /v1/node/pools", "node_pool:read", { shows: '"default"' }),
  row("WRITE /v1/node/pools", "node_pool:write", { body: { Name: "<newName>" } }),
  row("GET /v1/node/pool/default", "node_pool:read"),
  row("WRITE /v1/node/pool/<newName>", "node_pool:write", { body: { Name: "<newName>" } }),
  row("DELETE /v1/node/pool/<newPool>", "node_pool:delete"),
  row("GET /v1/node/pool/default/nodes", "node:read + node_pool:read"),
  ...list("GET /v1/node/pool/default/jobs", "node_pool:read + list-jobs", '"web"'),
  row("WRITE /v1/acl/identity/client-introduction-token", "node:write", { body: { NodePool: "default" } }),
  ...["", "?node_id=<node>"].flatMap((query) => [
    ...["stats", "metadata", "identity"].map((part) => row(`GET /v1/client/${part}${query}`, "node:read")),
    row(`WRITE,GET /v1/client/gc${query}`, "node:write"),
    row(`WRITE /v1/client/metadata${query}`, "node:write", { body: { Meta: { rack: "<newName>" } } }),
    row(`WRITE /v1/client/identity/renew${query}`, "node:write", { body: {} }),
  ]),
];

const Items = { key: "<newName>" };
const servicesAndVariables = [
  ...list("GET /v1/services", "read-job read-services", '"shop"'),
  row("GET /v1/service/shop", "read-job read-services"),
  row("DELETE /v1/service/spare/<newService>", "submit-job delete-service-registration"),
  ...list("GET /v1/vars?prefix=app/fixed", "variables:list", "app/fixed"),
  row("GET /v1/var/app/fixed", "variables:read"),
  row("GET /v1/var/nomad/jobs/placed", "is:placed-job"),
  row("PUT /v1/var/nomad/jobs/placed", MANAGEMENT, { body: { Items } }),
  row("WRITE /v1/var/app/changed", "variables:write", { body: { Items } }),
  row("PUT /v1/var/app/<newName>?lock-acquire", "variables:write", { body: { Items, Lock: { TTL: "1h" } } }),
  ...["renew", "release"].map((verb) =>
    row(`PUT /v1/var/app/<newName>?lock-${verb}`, "variables:write", { body: { Lock: { ID: "<newLock>" } } }),
  ),
  row("DELETE /v1/var/app/<newVariable>", "variables:destroy"),
];

const WRITE_CSI = "csi-write-volume + plugin:read";
const volumes = [
  ...list("GET /v1/volumes?type=host", "host-volume-read", "<volume>"),
  ...["create", ""].map((verb) =>
    row(`WRITE /v1/volume/host/${verb}`, "host-volume-create", { body: hostVolume("<newName>", "<node>") }),
  ),
  row("PUT /v1/volume/host/create?namespace=", "host-volume-create", { body: hostVolume("<newName>", "<node>") }),
  row("WRITE /v1/volume/host/register", "host-volume-register", {
    body: hostVolume("<newName>", "<node>", { PluginID: "", HostPath: "<folder>" }),
  }),
  byId("GET /v1/volume/host/<volume>", "host-volume-read"),
  byId("DELETE /v1/volume/host/<newVolume>", "host-volume-delete"),
  byId("DELETE /v1/volume/host/<newVolume>/delete", "host-volume-delete"),
  ...list("GET /v1/volumes/claims", "host-volume-read", '"web"'),
  // This row is not `byId`, because such rows are also tried with the wrong namespace. That request would reach the
  // log, since only the state machine notices that the claim is missing. attacks.test.ts covers that case.
  row("DELETE /v1/volumes/claim/<newClaim>", "host-volume-delete"),
  // The region has no CSI plugin, so an allowed caller is told that the plugin or the volume is missing.
  row("GET /v1/volumes?type=csi", "csi-list-volume csi-read-volume"),
  row("GET /v1/volume/csi/disk", "csi-read-volume csi-mount-volume", { answers: /^404 volume not found/ }),
  ...["/v1/volumes", "/v1/volume/csi/disk", "/v1/volume/csi/disk/create"].map((path) =>
    row(`WRITE ${path}`, WRITE_CSI, { body: { Volumes: [{ ID: "disk" }] }, answers: /^500 validation/ }),
  ),
  row("DELETE /v1/volume/csi/disk", "csi-write-volume", { answers: /^500 volume not found/ }),
  row("DELETE /v1/volume/csi/disk/delete", WRITE_CSI, { answers: /^500 volume not found/ }),
  row("DELETE /v1/volume/csi/disk/detach?node=<node>", WRITE_CSI, { answers: /^500 no such volume/ }),
  ...["external", "snapshot"].map((path) =>
    row(`GET /v1/volumes/${path}`, "csi-list-volume csi-read-volume + plugin:read", { answers: /^500 no such plugin/ }),
  ),
  row("WRITE /v1/volumes/snapshot", WRITE_CSI, { body: {} }),
  row("DELETE /v1/volumes/snapshot", WRITE_CSI, { answers: /^500 1 error occurred/ }),
  row("POST /v1/volumes/attach", "is:node-secret", { body: {}, answers: /^400 / }),
  row("GET /v1/plugins?type=csi", "plugin:list"),
  row("GET /v1/plugin/csi/disk", "plugin:read", { answers: /^404 plugin not found/ }),
];

const teams = [
  row("GET /v1/namespaces?prefix=team", ANY_IN_NAMESPACE, { shows: '"team"' }),
  row("GET /v1/namespace/team", ANY_IN_NAMESPACE),
  ...["", "/<newName>"].flatMap((name) => [
    row(`WRITE /v1/namespace${name}`, MANAGEMENT, { body: { Name: "<newName>" } }),
    row(`WRITE /v1/quota${name}`, "quota:write", { body: quota("<newName>") }),
  ]),
  row("DELETE /v1/namespace/<newNamespace>", MANAGEMENT),
  ...[["attached", `quota:read ${ANY_IN_NAMESPACE}`] as const, ["unused", "quota:read"] as const].flatMap(
    ([name, needs]) => [
      ...["quotas", "quota-usages"].map((path) => row(`GET /v1/${path}?prefix=${name}`, needs, { shows: name })),
      ...["quota", "quota/usage"].map((path) => row(`GET /v1/${path}/${name}`, needs)),
    ],
  ),
  row("DELETE /v1/quota/<newQuota>", "quota:write"),
  row("GET /v1/admission/policies", "sentinel:sentinel-read"),
  row("GET /v1/admission/policy/fixed", "sentinel:sentinel-read"),
  row("WRITE /v1/admission/policy/fixed", "sentinel:sentinel-submit", { body: admissionPolicy("<newName>") }),
  row("DELETE /v1/admission/policy/<newAdmissionPolicy>", "sentinel:sentinel-delete"),
];

const role = { Name: "<newName>", Policies: [{ Name: "<aclPolicy>" }] };
const token = { Type: "client", Policies: ["<aclPolicy>"] };
const signIn = { AuthMethodName: "fixed", RedirectURI: "http://127.0.0.1/", ClientNonce: "nonce" };

/** These endpoints answer `ACL support disabled` while access control is off. */
export const aclRows = [
  row("WRITE /v1/acl/bootstrap", NOTHING, { answers: /^400 ACL bootstrap already done/ }),
  row("GET /v1/acl/policies?prefix=<aclPolicy>", MANAGEMENT, { shows: "<aclPolicy>" }),
  row("GET /v1/acl/policy/self", "is:valid"),
  row("GET,DELETE /v1/acl/policy/<aclPolicy>", MANAGEMENT),
  row("WRITE /v1/acl/policy/<newName>", MANAGEMENT, { body: { Name: "<newName>", Rules: "" } }),
  row("GET /v1/acl/roles", MANAGEMENT, { shows: "<aclRole>" }),
  row("WRITE /v1/acl/role", MANAGEMENT, { body: role }),
  row("GET,DELETE /v1/acl/role/<aclRole>", MANAGEMENT),
  row("GET /v1/acl/role/name/<newName>", MANAGEMENT, { shows: "<aclRole>" }),
  row("WRITE /v1/acl/role/<aclRole>", MANAGEMENT, { body: { ...role, ID: "<aclRole>" } }),
  row("GET /v1/acl/tokens", MANAGEMENT),
  row("WRITE /v1/acl/token", MANAGEMENT, { body: token }),
  row("GET,DELETE /v1/acl/token/<aclToken>", MANAGEMENT),
  row("WRITE /v1/acl/token/<aclToken>", MANAGEMENT, { body: { ...token, AccessorID: "<aclToken>" } }),
  row("WRITE /v1/acl/token/onetime", "is:token", { refusal: /^500 acl token lookup failed/ }),
  row("WRITE /v1/acl/token/onetime/exchange", NOTHING, { body: { OneTimeSecretID: "<aclOneTime>" } }),
  row("GET /v1/acl/auth-methods", NOTHING),
  row("WRITE /v1/acl/auth-method", MANAGEMENT, { body: authMethod("<newName>") }),
  row("GET,DELETE /v1/acl/auth-method/<aclMethod>", MANAGEMENT),
  row("WRITE /v1/acl/auth-method/<aclMethod>", MANAGEMENT, { body: authMethod("<aclMethod>") }),
  row("GET /v1/acl/binding-rules", MANAGEMENT),
  row("WRITE /v1/acl/binding-rule", MANAGEMENT, { body: bindingRule }),
  row("GET,DELETE /v1/acl/binding-rule/<aclRule>", MANAGEMENT),
  row("WRITE /v1/acl/binding-rule/<aclRule>", MANAGEMENT, { body: { ...bindingRule, ID: "<aclRule>" } }),
  // Anybody may try to sign in. These attempts have invalid credentials, so they fail whatever ACL token is sent.
  row("WRITE /v1/acl/login", NOTHING, { body: { ...signIn, LoginToken: "a.b.c" }, answers: /^401 / }),
  row("WRITE /v1/acl/oidc/auth-url", NOTHING, { body: signIn, answers: /^(400|500) / }),
  row("WRITE /v1/acl/oidc/complete-auth", NOTHING, {
    body: { ...signIn, State: "a", Code: "b" },
    answers: /^(400|500) /,
  }),
];

const agents = [
  ...["agent/health", "regions", "status/leader", "status/peers"].map((path) => row(`GET /v1/${path}`, NOTHING)),
  ...["jwks.json", "openid-configuration"].map((name) => row(`GET /.well-known/${name}`, NOTHING)),
  ...["/", "/ui", "/ui/", "/ui/jobs"].map((path) => row(`GET ${path}`, NOTHING, { answers: /^(200|307) / })),
  row("GET /v1/agent/channel", NOTHING, { answers: /^500 websocket connection not found/ }),
  row("GET /v1/attention", "is:valid"),
  row("GET /v1/acl/token/self", "is:valid", { answers: /^(200|404) /, refusal: /^500 ACL token expired/ }),
  ...["self", "servers", "access"].map((part) => row(`GET /v1/agent/${part}`, "agent:read")),
  row("WRITE /v1/agent/access", "agent:write"),
  row("WRITE /v1/agent/servers?address=<rpcAddress>", "agent:write", {
    answers: /^200 |^400 this agent runs a server/,
  }),
  row("GET /v1/agent/members", "node:read"),
  row("GET,WRITE /v1/agent/keyring/list", MANAGEMENT),
  row("WRITE /v1/agent/keyring/install", MANAGEMENT, { body: { Key: btoa("k".repeat(32)) } }),
  row("WRITE /v1/agent/keyring/use", "agent:write", { body: { Key: btoa(GOSSIP_KEY) } }),
  row("WRITE /v1/agent/keyring/remove", "agent:write", { body: { Key: "<newGossipKey>" } }),
  ...["/v1/agent", "/debug"].map((start) => row(`GET ${start}/pprof/cmdline`, "agent:write")),
  row("WRITE /v1/agent/reload", "agent:write"),
  ...["schedulers", "schedulers/config"].map((part) => row(`GET /v1/agent/${part}`, "agent:read")),
  row("WRITE /v1/agent/schedulers/config", "agent:write", { body: { num_schedulers: 4 } }),
  ...["", "?node_id=<node>"].map((query) => row(`GET /v1/agent/host${query}`, "agent:read")),
  row("STREAM /v1/agent/monitor", "agent:read", { shows: "{}" }),
  row("GET /v1/agent/monitor/export", "agent:read", { answers: /^400 Either -service-name/ }),
  row("WRITE /v1/agent/join?address=127.0.0.1:1", "agent:write"),
  row("WRITE /v1/agent/force-leave?node=other", "agent:write"),
  row("GET /v1/metrics", NOTHING),
];

function events(topics: string, needs: string): Row[] {
  return words(topics).map((topic) => row(`STREAM /v1/event/stream?topic=${topic}`, needs, { shows: "{}" }));
}

function search(Context: string, needs: string, Prefix: string): Row {
  return row("PUT /v1/search", needs, { body: { Context, Prefix }, shows: `"${Prefix}"` });
}

const eventsAndSearches = [
  ...events("Job Allocation Evaluation Deployment Service", "read-job"),
  ...events("HostVolume", "host-volume-read"),
  ...events("CSIVolume", "csi-read-volume"),
  ...events("CSIPlugin", "plugin:read"),
  ...events("Node", "node:read"),
  ...events("Job&topic=Node", "read-job + node:read"),
  ...events("NodePool ACLToken ACLPolicy ACLRole ACLAuthMethod ACLBindingRule", MANAGEMENT),
  search("jobs", "list-jobs read-job", "web"),
  search("allocs", "read-job", "<alloc>"),
  search("evals", "read-job", "<evaluation>"),
  search("deployment", "read-job", "<deployment>"),
  search("nodes", "node:read", "<node>"),
  search("node_pools", "node_pool:read", "default"),
  search("namespaces", ANY_IN_NAMESPACE, "team"),
  search("vars", "variables:list", "app/fixed"),
  search("scaling_policy", "list-scaling-policies read-job", "<scaling>"),
  search("host_volumes", "host-volume-read", "<volume>"),
  row("WRITE /v1/search?namespace=*", "read-job", { body: { Context: "all", Prefix: "<alloc>" }, shows: "<alloc>" }),
  row("WRITE /v1/search/fuzzy?namespace=*", "read-job", { body: { Context: "all", Text: "shop" }, shows: "shop" }),
];

const [READ_MESH, WRITE_MESH] = ["read-job read-mesh", "submit-job write-mesh"];
const mesh = [
  ...list("GET /v1/mesh/config", READ_MESH, '"fixed"'),
  ...list("GET /v1/mesh/intentions", READ_MESH, '"fixed"'),
  ...["config/service-defaults/fixed", "chain/fixed", "proxies/fixed", "intentions/check?source=a&destination=b"].map(
    (path) => row(`GET /v1/mesh/${path}`, READ_MESH),
  ),
  row("WRITE /v1/mesh/config", WRITE_MESH, { body: { Kind: "service-defaults", Name: "<newName>" } }),
  row("DELETE /v1/mesh/config/service-defaults/<newEntry>", WRITE_MESH),
  row("WRITE /v1/mesh/intention?source=web&destination=<newName>", WRITE_MESH, { body: { Action: "deny" } }),
  row("DELETE /v1/mesh/intention?source=web&destination=<newIntention>", WRITE_MESH),
  row("GET /v1/mesh/ca/roots", "is:valid"),
  row("WRITE /v1/mesh/ca/rotate?revoke=true", "operator:keyring-rotate", { answers: /^(200|409) / }),
  row("POST /v1/mesh/traffic", "is:node-secret", { body: {} }),
  row("POST /v1/mesh/watch", "is:node-secret", { body: {} }),
  // No caller of the matrix runs a service of the mesh, so all of them must be refused.
  row("POST /v1/mesh/ca/sign", "is:node-of-the-service", { body: { Namespace: "team", Service: "shop" } }),
];

const operators = [
  row("GET /v1/operator/scheduler/configuration", "operator:read"),
  row("WRITE /v1/operator/scheduler/configuration", "operator:write", { body: { SchedulerAlgorithm: "binpack" } }),
  row("GET /v1/operator/keyring/keys", "operator:keyring-read"),
  row("WRITE /v1/operator/keyring/rotate", "operator:keyring-rotate"),
  row("DELETE /v1/operator/keyring/key/<newRootKey>", "operator:keyring-delete"),
  row("GET /v1/openapi.json", NOTHING),
  // Drover has no licence key, and says so to everybody.
  row("GET /v1/operator/license", NOTHING, { answers: /^204 $/ }),
  notBuilt("WRITE /v1/operator/license", NOTHING),
  row("GET /v1/operator/raft/configuration", MANAGEMENT),
  row("WRITE /v1/operator/raft/configuration", NOTHING, { answers: /^405 $/ }),
  row("GET /v1/operator/raft/other", NOTHING, { answers: /^404 Invalid method/ }),
  row("DELETE /v1/operator/raft/peer?id=other", MANAGEMENT, { answers: /^500 .* not found in the Raft configuration/ }),
  row("WRITE /v1/operator/raft/transfer-leadership?address=<rpcAddress>", MANAGEMENT),
  row("GET /v1/operator/autopilot/configuration", "operator:read"),
  row("WRITE /v1/operator/autopilot/configuration", "operator:write", { body: { MaxTrailingLogs: 250 } }),
  row("DELETE /v1/operator/autopilot/configuration", NOTHING, { answers: /^404 Invalid method/ }),
  row("GET /v1/operator/autopilot/health", "operator:read"),
  row("GET /v1/operator/replication", "operator:read"),
  row("GET /v1/operator/region/authority", "operator:read"),
  row("WRITE /v1/operator/region/authority?to=global", MANAGEMENT),
  row("GET /v1/operator/upgrade-check/vault-workload-identity", "operator:read"),
  row("GET /v1/operator/upgrade-check/entry-types", "operator:read"),
  row("GET /v1/operator/keyring/export", MANAGEMENT),
  row("GET /v1/operator/snapshot", "operator:snapshot-save", { answers: /^200 |^429 this server is already saving/ }),
  row("WRITE /v1/operator/snapshot", MANAGEMENT, { answers: /^500 failed to restore|^409 .* another restore/ }),
  row("WRITE /v1/system/reconcile/summaries", MANAGEMENT),
  row("WRITE /v1/system/gc", MANAGEMENT),
];

export const rows = [
  eventsAndSearches,
  jobs,
  allocations,
  scheduling,
  nodes,
  servicesAndVariables,
  volumes,
  mesh,
  teams,
  aclRows,
  agents,
  operators,
].flat();
