/**
 * The tests' own model of https://developer.hashicorp.com/nomad/docs/other-specifications/acl-policy. It must not import
 * core/acl. A grant is either a namespace capability, such as `read-job`, or a capability prefixed with the name of its
 * policy block, such as `node:read`.
 */
export const words = (text: string): string[] => text.split(/\s+/).filter(Boolean);

export const READ = words(`list-jobs parse-job read-job csi-list-volume csi-read-volume read-job-scaling
  list-scaling-policies read-scaling-policy host-volume-read`);
export const WRITE = READ.concat(
  words(`scale-job submit-job dispatch-job read-logs read-fs alloc-exec alloc-lifecycle
  csi-mount-volume csi-write-volume submit-recommendation host-volume-create`),
);
export const SCALE = words(
  "list-scaling-policies read-scaling-policy read-job-scaling scale-job read-job submit-recommendation",
);
export const CAPABILITIES = WRITE.concat(
  words(`alloc-node-exec sentinel-override csi-register-plugin host-volume-register
  host-volume-write host-volume-delete register-job revert-job deregister-job purge-job evaluate-job plan-job tag-job-version
  stable-job fail-deployment pause-deployment promote-deployment unblock-deployment cancel-deployment
  set-alloc-health-deployment gc-allocation pause-allocation force-periodic-job delete-service-registration read-services
  read-mesh write-mesh`),
);
export const IN_NAMESPACE = CAPABILITIES.concat(
  words("variables:list variables:read variables:write variables:destroy"),
);
export const GRANTS = IN_NAMESPACE.concat(
  words(`node:read node:write agent:read agent:write quota:read quota:write
  plugin:list plugin:read operator:read operator:write operator:snapshot-save operator:license-read operator:keyring-read
  operator:keyring-rotate operator:keyring-delete node_pool:read node_pool:write node_pool:delete host_volume:mount-readonly
  host_volume:mount-readwrite sentinel:sentinel-read sentinel:sentinel-submit sentinel:sentinel-delete`),
);

const implied = new Map([
  ["host-volume-write", "host-volume-register host-volume-delete"],
  ["host-volume-register", "host-volume-create"],
  ["host-volume-create", "host-volume-read"],
  ["write-mesh", "read-mesh"],
  ["variables:read", "variables:list"],
  ["node:write", "node:read"],
  ["agent:write", "agent:read"],
  ["quota:write", "quota:read"],
  ["plugin:read", "plugin:list"],
  ["operator:read", "operator:license-read operator:keyring-read"],
  ["operator:write", "operator:read operator:snapshot-save operator:keyring-rotate operator:keyring-delete"],
]);

export function withImplied(grants: readonly string[]): string[] {
  return grants.flatMap((grant) => [grant].concat(withImplied(words(implied.get(grant) ?? ""))));
}

/** Returns the policy rule for one grant. For a grant such as `node:deny`, the rule is a denial. */
export function ruleFor(grant: string, namespace = "team"): string {
  const [block = "", name] = grant.includes(":") ? grant.split(":") : ["namespace", grant];
  const capabilities = `capabilities = ["${name}"]`;
  if (block === "namespace") return `namespace "${namespace}" { ${capabilities} }`;
  if (block === "variables") return `namespace "${namespace}" { variables { path "app/*" { ${capabilities} } } }`;
  if (block === "node_pool" || block === "host_volume") return `${block} "*" { ${capabilities} }`;
  return name?.includes("-") ? `${block} { ${capabilities} }` : `${block} { policy = "${name}" }`;
}

/**
 * Returns policies that together give these grants. Each rule without a label gets a policy of its own, because such a
 * block may appear only once in a policy.
 */
export function policiesFor(grants: readonly string[], namespace = "team"): string[] {
  const rules = grants.map((grant) => ruleFor(grant, namespace));
  const labelled = rules.filter((rule) => /^\w+ "/.test(rule));
  return [labelled.join("\n"), ...rules.filter((rule) => !labelled.includes(rule))];
}

/** Reads a requirement such as `a b + c`, which asks for `a` or `b`, and also for `c`. */
export const clausesOf = (needs: string): string[][] => (needs === "" ? [] : needs.split("+").map(words));
