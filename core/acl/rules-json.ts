import { DENY, type RuleKind, vocabularies, type Vocabulary } from "./capabilities.ts";
import type { Rule, Rules } from "./rules.ts";

/** Returns the value of `RulesJSON` in Nomad's API. `text` is the source of the rules. */
export function rulesJson(rules: Rules, text: string): Readonly<Record<string, unknown>> {
  const all = (wanted: RuleKind): readonly object[] | null =>
    orNull(rules.filter(({ kind }) => kind === wanted).map(ruleJson));
  const one = (wanted: RuleKind): object | null => all(wanted)?.at(-1) ?? null;
  return {
    Namespaces: all("namespace"),
    NodePools: all("node_pool"),
    HostVolumes: all("host_volume"),
    Agent: one("agent"),
    Node: one("node"),
    Operator: one("operator"),
    Sentinel: one("sentinel"),
    Quota: one("quota"),
    Plugin: one("plugin"),
    Raw: text,
    ExtraKeysHCL: null,
  };
}

function ruleJson({ kind, label, policy, capabilities, paths }: Rule): object {
  const { capabilities: known }: Vocabulary = vocabularies[kind];
  const shown = known && { Capabilities: orNull(capabilities.filter((word) => word === DENY || known.includes(word))) };
  if (kind === "path") return { PathSpec: label, ...shown };
  const variables = paths.length === 0 ? null : { Paths: paths.map(ruleJson) };
  return {
    ...(label !== "" && { Name: label }),
    Policy: policy,
    ...shown,
    ...(kind === "namespace" && { Variables: variables }),
  };
}

function orNull<T>(items: readonly T[]): readonly T[] | null {
  return items.length === 0 ? null : items;
}
