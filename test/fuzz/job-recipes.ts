/** Says which values make a block valid. The generator fills all other members of the schema with random values. */

/**
 * The choices for a member of a block: values for an argument, and numbers of occurrences for a nested block. In a
 * string, `#` stands for a number that is unique in the file.
 */
export type Choices = readonly (string | number | boolean | readonly string[])[];

/**
 * Members that are valid together. A name that ends with `?` is optional, and a member without choices is never
 * written. All other members are always written.
 */
export type Variant = Readonly<Record<string, Choices>>;

/** A block gets `common` and one of the variants. Members that only the other variants name are left out. */
export interface Recipe {
  readonly common: Variant;
  readonly variants: readonly Variant[];
}

/** The decisions that affect blocks all over a job. */
export interface JobKind {
  readonly type: string;
  readonly services: "nomad" | "consul" | "connect";
  /** Whether the job may have `progressive` blocks. That needs a service job with `connect` blocks. */
  readonly isProgressive?: boolean;
}

const recipe = (common: Variant, ...variants: Variant[]): Recipe => ({ common, variants });
const onlyIf = (isAllowed: boolean, choices: Choices = [1]): Choices => (isAllowed ? choices : []);
const without = (names: string): Variant => Object.fromEntries(names.split(" ").map((name) => [name, []]));

const attribute = ["${attr.kernel.name}", "${node.datacenter}"];
const deviceAttribute = ["${device.model}", "${device.vendor}", "${device.attr.memory}"];
const signal = ["SIGHUP", "sigusr1"];
const comparisons: Variant[] = [
  { "operator?": ["=", "!=", ">="], value: ["linux", "dc1"] },
  { version: [">= 1.2"] },
  { semver: ["< 2.0.0"] },
  { regexp: ["^[a-z]+\\d?"] },
  { set_contains: ["linux", "a,b"] },
];
const health = { "health_check?": ["checks", "task_states"], "healthy_deadline?": ["2m", "5m"] };
const identityChanges: Variant[] = [
  { "change_mode?": ["noop", "restart"] },
  { change_mode: ["signal"], change_signal: signal },
];
const namedIdentity = { name: ["id#"], aud: [["a"], ["a", "b"]], file: [true], "filepath?": ["local/token#"] };

const placement = {
  constraint: recipe({ attribute, ...without("distinct_hosts distinct_property") }, ...comparisons),
  "job.constraint": recipe(
    {},
    { attribute, operator: ["is_set"] },
    { distinct_hosts: [true, false] },
    { distinct_property: attribute, "value?": [2] },
    ...comparisons.map((variant) => ({ attribute, ...variant })),
  ),
  affinity: recipe(
    { attribute, "weight?": [-100, 1, 100] },
    ...comparisons,
    { set_contains_all: ["a"] },
    { set_contains_any: ["a,b"] },
  ),
  spread: recipe({ attribute, "weight?": [1, 100] }),
  restart: recipe(
    { "interval?": ["1h", "90m"] },
    { "attempts?": [0, 5], "mode?": ["fail"] },
    { attempts: [2], mode: ["delay"] },
  ),
  reschedule: recipe(
    { "delay?": ["5s", "1m"], "delay_function?": ["constant", "exponential", "fibonacci"], max_delay: ["1h"] },
    { attempts: [0], unlimited: [true, false] },
    { attempts: [1, 3], unlimited: [false], interval: ["24h"] },
  ),
  migrate: recipe(health),
  update: recipe(
    { ...health, "stagger?": ["1s"], "progress_deadline?": ["0s", "1h"], progressive: [] },
    {},
    { canary: [1, 2], "auto_promote?": [true, false] },
  ),
  ephemeral_disk: recipe({ "size?": [300, 1000] }),
  "group.scaling": recipe({ max: [3, 10], "min?": [0], "type?": ["horizontal"] }),
  "task.scaling": recipe({ "type?": ["vertical_cpu"] }),
  periodic: recipe(
    { "time_zone?": ["UTC", "Europe/Madrid"] },
    { cron: ["@daily"] },
    { crons: [["*/5 * * * *", "@hourly"]] },
  ),
  parameterized: recipe({ "payload?": ["optional", "required", "forbidden"], "meta_required?": [[], ["needed"]] }),
  port: recipe({ "static?": ["2#"], "ignore_collision?": [false], "host_network?": ["default", "public"] }),
  volume: recipe(
    { source: ["data#"], "per_alloc?": [false] },
    { type: ["host"], "sticky?": [true, false] },
    {
      type: ["csi"],
      access_mode: ["multi-node-multi-writer"],
      attachment_mode: ["file-system"],
      "mount_options?": [1],
    },
  ),
};

const tasks = {
  resources: recipe({ "memory?": [32, 256], "memory_max?": [-1, 0, 512] }, { "cpu?": [1, 500] }, { cores: [1, 2] }),
  device: recipe({ "count?": [1, 2], "constraint?": [1, 2], "affinity?": [1] }),
  "device.constraint": recipe(
    { attribute: deviceAttribute, ...without("distinct_hosts distinct_property") },
    ...comparisons,
  ),
  "device.affinity": recipe({ attribute: deviceAttribute, "weight?": [-100, 50] }, ...comparisons),
  numa: recipe({ "affinity?": ["none"], "devices?": [[]] }),
  logs: recipe({ "max_files?": [1, 5], "max_file_size?": [1, 20] }),
  lifecycle: recipe({ hook: ["prestart", "poststart", "poststop"] }),
  artifact: recipe({
    source: ["https://example.com/#.zip"],
    "destination?": ["local/#"],
    "mode?": ["any", "file", "dir"],
  }),
  template: recipe(
    { destination: ["local/#"], data: ['{{ env "A" }}\n', "b"], "perms?": ["600", "0755"] },
    { "change_mode?": ["noop", "restart"], "env?": [true, false] },
    { change_mode: ["signal"], "change_signal?": signal },
    { change_mode: ["script"], change_script: [1] },
  ),
  change_script: recipe({ command: ["/bin/true"] }),
  wait: recipe({ "max?": ["1m"] }),
  vault: recipe({
    "namespace?": [""],
    "cluster?": ["default"],
    "on_outage?": ["keep", "stop"],
    "change_mode?": ["noop", "signal"],
    "change_signal?": signal,
  }),
  consul: recipe({ "cluster?": ["default"] }),
  identity: recipe(namedIdentity, ...identityChanges),
  "task.identity": recipe(
    {},
    { "name?": ["default"] },
    ...identityChanges.map((change) => ({ ...namedIdentity, "ttl?": ["1h"], ...change })),
  ),
  secret: recipe({ path: ["a/#"] }, { provider: ["nomad"], "config?": [1] }, { provider: ["plugin"], "env?": [1] }),
  action: recipe({ command: ["/bin/date"] }),
  volume_mount: recipe({
    destination: ["/data"],
    "propagation_mode?": ["private", "host-to-task"],
    "selinux_label?": ["z", "Z"],
  }),
  csi_plugin: recipe({ id: ["csi#"], type: ["node", "monolith"], "mount_dir?": ["/plugin"] }),
  multiregion: recipe({ region: [1, 2] }),
  strategy: recipe({ "on_failure?": ["fail_all", "fail_local"] }),
  dispatch_payload: recipe({ file: ["input"] }),
  schedule: recipe({ cron: [1] }),
  cron: recipe({ start: ["30 9 * * MON-FRI *"], end: ["0 16"], "timezone?": ["UTC", "Europe/Madrid"] }),
};

const mesh = {
  connect: recipe(
    {},
    { native: [true] },
    { sidecar_service: [1], "sidecar_task?": [1] },
    { gateway: [1], "sidecar_task?": [1] },
  ),
  sidecar_service: recipe({ "port?": ["proxy#"] }),
  sidecar_task: recipe({ "name?": ["sidecar#"] }),
  upstreams: recipe({ local_bind_port: ["3#"] }),
  transparent_proxy: recipe({
    no_dns: [true],
    "uid?": ["101"],
    "exclude_uids?": [["0"]],
    "exclude_inbound_ports?": [["22"]],
    "exclude_outbound_cidrs?": [["127.0.0.0/8"]],
  }),
  gateway: recipe({}, { ingress: [1] }, { terminating: [1] }, { mesh: [1] }),
  "gateway.proxy": recipe({ "envoy_dns_discovery_type?": ["STRICT_DNS", "LOGICAL_DNS"] }),
  ingress: recipe({ listener: [1, 2] }),
  listener: recipe({ port: [8080], protocol: ["http", "grpc"], service: [1, 2] }),
  "listener.service": recipe({ name: ["backend#"] }),
  terminating: recipe({ service: [1, 2] }),
  "terminating.service": recipe({ name: ["linked#"] }, {}, { cert_file: ["a.crt"], key_file: ["a.key"] }),
};

function structure({ type, services }: JobKind): Record<string, Recipe> {
  const [isBatch, isSystem, isOnEveryNode] = [type.endsWith("batch"), type === "system", type.startsWith("sys")];
  const policies = {
    "affinity?": onlyIf(!isSystem),
    "spread?": onlyIf(!isSystem),
    "update?": onlyIf(!isBatch),
    "migrate?": onlyIf(type === "service"),
    "reschedule?": onlyIf(!isOnEveryNode),
  };
  const task = {
    driver: ["raw_exec"],
    "affinity?": onlyIf(!isSystem),
    "scaling?": onlyIf(!isSystem),
    "identity?": [1],
  };
  return {
    job: recipe({
      ...policies,
      type: [type],
      group: [1, 1, 1, 1, 1, 2],
      "task?": [1],
      "id?": ["id-#"],
      "name?": ["Job #"],
      "region?": ["global"],
      "namespace?": ["default"],
      "node_pool?": ["", "default", "all"],
      "datacenters?": [[], ["dc*"], ["dc1", "dc2"]],
      "periodic?": onlyIf(isBatch),
      "parameterized?": onlyIf(isBatch),
    }),
    group: recipe({
      ...policies,
      ...(services === "connect" ? { network: [1], service: [1] } : {}),
      task: [1, 1, 1, 1, 2],
      "count?": isOnEveryNode ? [0, 1] : [0, 1, 3],
      "scaling?": onlyIf(!isSystem),
      "max_run_duration?": onlyIf(isBatch, ["1h"]),
    }),
    task: recipe({ ...task, lifecycle: [] }),
    "second task": recipe({ ...task, leader: [] }, { lifecycle: [1] }, { "schedule?": [1] }),
    network: recipe(services === "connect" ? { mode: ["bridge", "cni/mesh"] } : { "mode?": ["host", "bridge"] }),
    disconnect: recipe(
      { "reconcile?": ["keep_original", "longest_running"] },
      { "lost_after?": ["1h"] },
      { "stop_on_client_after?": onlyIf(!isOnEveryNode, ["1m"]) },
    ),
  };
}

function discovery({ services }: JobKind): Record<string, Recipe> {
  const isNative = services === "nomad";
  const service = {
    name: ["web#", "${NOMAD_JOB_NAME}-#"],
    port: ["8080"],
    ...(isNative ? { provider: ["nomad"], enable_tag_override: [] } : { "provider?": ["consul"] }),
    "cluster?": ["default"],
    "kind?": ["api-gateway"],
    "on_update?": ["require_healthy"],
  };
  const check = {
    interval: ["10s"],
    timeout: ["2s"],
    "port?": ["9090"],
    "expose?": [false],
    "address_mode?": ["host", "alloc"],
    "initial_status?": ["passing", "critical"],
    "on_update?": ["require_healthy"],
    "notes?": ["a note"],
    "task?": ["main"],
    ...(isNative
      ? without("success_before_passing failures_before_critical failures_before_warning tls_server_name")
      : {}),
  };
  const http = { type: ["http"], path: ["/health"] };
  const others = isNative ? [{ type: ["tcp"] }] : [{ type: ["grpc"] }, { type: ["script"], command: ["/bin/true"] }];
  return {
    "group.service": recipe({
      ...service,
      name: ["web#"],
      task: ["main"],
      connect: onlyIf(services === "connect"),
      "address_mode?": ["auto"],
    }),
    "task.service": recipe({ ...service, address_mode: ["driver"], ...without("address connect") }),
    check: recipe(check, http, ...others),
    "proxied check": recipe({ ...check, ...http, "expose?": [true] }),
  };
}

const progressive = {
  connect: recipe({ sidecar_service: [1], ...without("native gateway") }),
  update: recipe({
    ...health,
    "stagger?": ["1s"],
    "progress_deadline?": ["1h"],
    max_parallel: [1, 2],
    canary: [1, 2],
    progressive: [1],
  }),
  progressive: recipe({
    "service?": [""],
    "steps?": [
      ["5", "50", "100"],
      ["0.5", "50", "100"],
    ],
    "interval?": ["30s"],
    "warm_up?": ["0s", "5s"],
    "max_hold?": ["1h"],
    "failed_checks?": [0, 2],
    "max_errors?": [0.5, 3],
    "max_p99?": ["250ms"],
    "caller_namespaces?": [["front"]],
    "gates?": [["50"]],
    testers: [2, 3],
    check: [2, 4],
  }),
  testers: recipe({ "value?": ["1"] }, { header: ["x-canary"] }, { cookie: ["canary"] }),
  mirror: recipe({ percent: [0.5, 10] }),
  "progressive.check": recipe(
    { "interval?": ["30s"], "timeout?": ["5s"], "failed_checks?": [0, 2] },
    { prometheus: [1] },
    { web: [1] },
  ),
  prometheus: recipe({ address: ["http://prometheus:9090"], query: ["up"], above: [0.5], "below?": [2] }),
  web: recipe({ url: ["https://example.com/"], "status?": [204] }),
  webhook: recipe({ "events?": [["waiting", "ended"]], "timeout?": ["5s"], "retries?": [0, 2] }),
};

/** Returns the recipes by the type of their block. A key of the form `parent.type` wins over the type alone. */
export function recipesFor(kind: JobKind): ReadonlyMap<string, Recipe> {
  const usual = { ...placement, ...tasks, ...mesh, ...structure(kind), ...discovery(kind) };
  return new Map(Object.entries({ ...usual, ...(kind.isProgressive && progressive) }));
}
