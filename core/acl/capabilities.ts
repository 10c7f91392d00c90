const reading = [
  "list-jobs",
  "parse-job",
  "read-job",
  "csi-list-volume",
  "csi-read-volume",
  "read-job-scaling",
  "list-scaling-policies",
  "read-scaling-policy",
  "host-volume-read",
] as const;

const writing = [
  ...reading,
  "scale-job",
  "submit-job",
  "dispatch-job",
  "read-logs",
  "read-fs",
  "alloc-exec",
  "alloc-lifecycle",
  "csi-mount-volume",
  "csi-write-volume",
  "submit-recommendation",
  "host-volume-create",
] as const;

const scaling = [
  "list-scaling-policies",
  "read-scaling-policy",
  "read-job-scaling",
  "scale-job",
  "read-job",
  "submit-recommendation",
] as const;

/** Nomad knows all of these except `read-services`, `read-mesh` and `write-mesh`. */
const namespaceCapabilities = [
  ...writing,
  "alloc-node-exec",
  "sentinel-override",
  "csi-register-plugin",
  "host-volume-register",
  "host-volume-write",
  "host-volume-delete",
  "register-job",
  "revert-job",
  "deregister-job",
  "purge-job",
  "evaluate-job",
  "plan-job",
  "tag-job-version",
  "stable-job",
  "fail-deployment",
  "pause-deployment",
  "promote-deployment",
  "unblock-deployment",
  "cancel-deployment",
  "set-alloc-health-deployment",
  "gc-allocation",
  "pause-allocation",
  "force-periodic-job",
  "delete-service-registration",
  "read-services",
  "read-mesh",
  "write-mesh",
] as const;

const variableCapabilities = ["list", "read", "write", "destroy"] as const;
const poolCapabilities = ["delete", "read", "write"] as const;
const mountCapabilities = ["mount-readonly", "mount-readwrite"] as const;
const operatorCapabilities = [
  "snapshot-save",
  "license-read",
  "keyring-rotate",
  "keyring-read",
  "keyring-delete",
] as const;
const sentinelCapabilities = ["sentinel-read", "sentinel-submit", "sentinel-delete"] as const;

export type NamespaceCapability = (typeof namespaceCapabilities)[number];
export type VariableCapability = (typeof variableCapabilities)[number];
export type PoolCapability = (typeof poolCapabilities)[number];
export type MountCapability = (typeof mountCapabilities)[number];

/** The name of a block without a label, followed by one of its policies or capabilities. */
export type RegionCapability =
  | `${"agent" | "node" | "quota" | "operator" | "plugin"}:${"read" | "write"}`
  | "plugin:list"
  | `operator:${(typeof operatorCapabilities)[number]}`
  | `sentinel:${(typeof sentinelCapabilities)[number]}`;

/** Every block accepts this word. It cancels everything else that rules with the same label grant. */
export const DENY = "deny";

type Expansions = Readonly<Record<string, readonly string[]>>;

/** The words that one kind of block accepts. */
export interface Vocabulary {
  /** The form of the label. Blocks without a label apply to the whole region. */
  readonly label?: { readonly form: RegExp; readonly advice: string };
  /** The capabilities for which each value of `policy` stands. */
  readonly policies?: Expansions;
  readonly capabilities?: readonly string[];
  readonly implied?: Expansions;
}

const name = { form: /^[\w*-]{1,128}$/, advice: "Use 1 to 128 letters, digits, hyphens, underscores and asterisks." };
const levels = { read: ["read"], write: ["read", "write"] };

export const vocabularies = {
  namespace: {
    label: { form: /^[a-zA-Z0-9*-]{1,128}$/, advice: "Use 1 to 128 letters, digits, hyphens and asterisks." },
    policies: { read: reading, write: writing, scale: scaling },
    capabilities: namespaceCapabilities,
    implied: {
      "host-volume-write": ["host-volume-register", "host-volume-create", "host-volume-delete", "host-volume-read"],
      "host-volume-register": ["host-volume-create", "host-volume-read"],
      "host-volume-create": ["host-volume-read"],
      "write-mesh": ["read-mesh"],
    },
  },
  path: {
    label: { form: /^(?!\/)[ -~]{1,128}$/, advice: "Use 1 to 128 characters, and do not begin with a slash." },
    capabilities: variableCapabilities,
    implied: { read: ["list"] },
  },
  node_pool: { label: name, policies: { read: ["read"], write: poolCapabilities }, capabilities: poolCapabilities },
  host_volume: {
    label: name,
    policies: { read: ["mount-readonly"], write: mountCapabilities },
    capabilities: mountCapabilities,
    implied: { "mount-readwrite": ["mount-readonly"] },
  },
  agent: { policies: levels },
  node: { policies: levels },
  quota: { policies: levels },
  plugin: { policies: { list: ["list"], read: ["list", "read"], write: ["list", "read", "write"] } },
  operator: {
    policies: { read: ["read", "license-read", "keyring-read"], write: [...levels.write, ...operatorCapabilities] },
    capabilities: operatorCapabilities,
  },
  sentinel: { policies: { read: ["sentinel-read"], write: sentinelCapabilities }, capabilities: sentinelCapabilities },
} satisfies Readonly<Record<string, Vocabulary>>;

export type RuleKind = keyof typeof vocabularies;
