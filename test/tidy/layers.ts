/**
 * The directions that imports may take. A module is a folder with a mod.ts, and its path is its name: `core/base`,
 * `services/server/http`. A module of core may import only the modules that its row in `coreLayers` names.
 */

const nouns = ["base", "values", "schema", "model"];
const nounsOnWire = [...nouns, "wire"];

export const coreLayers: Readonly<Record<string, readonly string[]>> = {
  base: [],
  values: ["base"],
  schema: ["base"],
  model: ["base", "values", "schema"],
  wire: nouns,
  store: nounsOnWire,
  diff: nounsOnWire,
  filter: nounsOnWire,
  acl: [...nouns, "hcl", "store", "keyring"],
  api: [...nounsOnWire, "acl"],
  drivers: ["base", "values"],
  features: [...nounsOnWire, "drivers"],
  rpc: nounsOnWire,
  keyring: [...nouns, "store"],
  variables: nouns,
  tokens: [...nouns, "store"],
  "sign-in": [...nouns, "store", "filter", "tokens"],
  sharing: [...nounsOnWire, "store"],
  fsm: [...nounsOnWire, "store", "diff", "keyring", "native-mesh", "sharing", "sign-in", "tokens", "variables"],
  hcl: ["base", "values"],
  plugins: ["base", "hcl"],
  jobspec: [...nounsOnWire, "hcl", "leases", "canary", "autoscaler"],
  autoscaler: nouns,
  audit: ["base"],
  admission: nouns,
  "admission-rules": [...nounsOnWire, "admission", "connect", "diff", "drivers", "hcl"],
  config: [...nouns, "hcl"],
  telemetry: ["base", "values", "config"],
  template: ["base", "values"],
  mesh: ["base", "values"],
  "native-mesh": [...nounsOnWire, "store", "filter", "keyring", "mesh", "canary", "discovery"],
  scheduler: [...nounsOnWire, "store", "diff"],
  pipeline: [...nounsOnWire, "store", "fsm", "scheduler"],
  why: [...nounsOnWire, "store", "scheduler", "rollout", "leases"],
  deployment: [...nounsOnWire, "store", "fsm"],
  rollout: [...nounsOnWire, "store", "fsm", "deployment"],
  drain: [...nounsOnWire, "store", "fsm"],
  events: [...nounsOnWire, "store", "fsm", "acl", "variables"],
  leases: ["base", "values"],
  canary: [...nouns, "mesh"],
  progressive: [...nouns, "store", "fsm", "deployment", "canary", "mesh", "native-mesh"],
  moving: [...nounsOnWire, "drivers", "features", "jobspec"],
  raft: ["base"],
  log: ["base", "raft"],
  gossip: ["base"],
  membership: [...nouns, "raft"],
  upgrade: ["base"],
  runner: nouns,
  connect: [...nouns, "mesh"],
  consul: [...nouns, "store", "keyring", "discovery", "mesh", "connect"],
  discovery: [...nouns, "runner", "connect", "mesh"],
};

/** Core modules in which `async`, `await` and `Promise` may occur. */
export const asyncCoreModules: readonly string[] = ["api"];

/** The modules of core that cli/commands may import. */
export const surfaceModules: readonly string[] = [
  ...nounsOnWire,
  "api",
  "drivers",
  "features",
  "jobspec",
  "audit",
  "admission",
  "admission-rules",
  "hcl",
  "diff",
  "template",
  "mesh",
  "native-mesh",
  "leases",
  "log",
  "fsm",
  "config",
  "upgrade",
];

/** The modules of core that the web UI may import. */
export const uiModules: readonly string[] = [...nounsOnWire, "acl", "api", "diff", "hcl", "jobspec"];

/** The modules outside core that a service may import. A service without a row may import none. */
export const serviceExtras: Readonly<Record<string, readonly string[]>> = {
  "services/client": ["integrations/paced-socket", "integrations/worker-process"],
  "services/server": ["integrations/paced-socket", "integrations/worker-process"],
  "services/mesh": [
    "integrations/consul",
    "integrations/envoy",
    "integrations/envoy-admin",
    "integrations/paced-socket",
    "services/client/process",
  ],
};

/** The packages that a module may import. A module without a row may import none. */
export const allowedPackages: Readonly<Record<string, readonly string[]>> = {
  "cli/build": ["rolldown", "vite"],
  ui: ["preact", "@preact/signals", "uplot", "@xterm", "@codemirror", "@lezer/highlight"],
  "core/store": ["sorted-btree"],
  "core/admission-rules": ["@bufbuild/cel"],
  "core/scheduler": ["@noble/hashes"],
  "core/hcl": ["@noble/hashes", "bcryptjs", "yaml"],
  "core/template": ["@noble/hashes", "bcryptjs", "handlebars", "yaml"],
  "services/server/backup": ["aws4fetch", "tar-stream"],
  "services/client/artifact": ["aws4fetch", "tar-stream", "yauzl"],
  "services/client/csi": ["@grpc/grpc-js", "@bufbuild/protobuf"],
  "services/client/link": ["@grpc/grpc-js"],
  "services/client/plugin": ["@grpc/grpc-js", "@bufbuild/protobuf"],
  "services/client/driver/docker": ["dockerode", "tar-stream"],
  "services/server/http": ["ws"],
  "services/server/sign-in": ["jose", "openid-client"],
  "cli/backup": ["age-encryption", "tar-stream"],
  "cli/shell": ["ws"],
  "cli/diagnosis": ["tar-stream"],
  "integrations/envoy": ["@bufbuild/protobuf"],
  "services/client/process": ["koffi"],
  "services/client/sockets": ["koffi"],
  "services/client/supervisor": ["koffi"],
  "integrations/auto-join": ["aws4fetch", "jose", "yaml"],
  "integrations/consul": ["consul"],
  "integrations/vault": ["node-vault"],
  "integrations/dns": ["dns-packet"],
  "cli/platform": ["pino"],
};
