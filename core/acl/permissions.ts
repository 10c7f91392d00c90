import {
  DENY,
  type MountCapability,
  type NamespaceCapability,
  type PoolCapability,
  type RegionCapability,
  type RuleKind,
  type VariableCapability,
} from "./capabilities.ts";
import { PatternTable } from "./pattern-table.ts";
import type { Rules } from "./rules.ts";

/** The rules of several policies, merged and prepared for lookups. */
export interface Grants {
  readonly namespaces: PatternTable;
  readonly variables: PatternTable;
  /** The namespaces in which a rule grants access to at least one variable path. */
  readonly variableNamespaces: PatternTable;
  readonly nodePools: PatternTable;
  readonly hostVolumes: PatternTable;
  readonly region: ReadonlySet<string>;
}

/** The things that a task or a node may read without a policy. A `deny` rule takes them away. */
interface ImplicitReads {
  /** The namespaces whose services may be read. */
  readonly namespaces: readonly string[];
  /** The variables that may be read in these namespaces. */
  readonly paths: readonly string[];
}

export function compileRules(rules: Rules): Grants {
  const tableOf = (wanted: RuleKind): PatternTable =>
    new PatternTable(
      rules.filter(({ kind }) => kind === wanted).map(({ label, capabilities }) => [label, capabilities]),
    );
  const paths = rules.flatMap((rule) => rule.paths.map((path) => ({ ...path, namespace: rule.label })));
  const granted = paths.filter(({ capabilities }) => !capabilities.includes(DENY));
  return {
    namespaces: tableOf("namespace"),
    variables: new PatternTable(paths.map((path) => [variableKey(path.namespace, path.label), path.capabilities])),
    variableNamespaces: new PatternTable(granted.map(({ namespace, capabilities }) => [namespace, capabilities])),
    nodePools: tableOf("node_pool"),
    hostVolumes: tableOf("host_volume"),
    region: regionCapabilities(rules.filter(({ label }) => label === "")),
  };
}

function regionCapabilities(rules: Rules): ReadonlySet<string> {
  const denied = new Set(rules.filter(({ capabilities }) => capabilities.includes(DENY)).map(({ kind }) => kind));
  const granting = rules.filter(({ kind }) => !denied.has(kind));
  return new Set(granting.flatMap(({ kind, capabilities }) => capabilities.map((name) => `${kind}:${name}`)));
}

/**
 * Joins a namespace and a path with a line break. Names contain none, so an asterisk in the namespace cannot match a
 * part of the path, or the reverse.
 */
function variableKey(namespace: string, path: string): string {
  return `${namespace}\n${path}`;
}

/** Answers what a caller may do. */
export class Permissions {
  static readonly management = new Permissions(compileRules([]), "management");
  /** Identifies the inputs of these permissions. It changes whenever the result of a check may change. */
  readonly version: string;
  readonly #grants: Grants;
  readonly #implicit: ImplicitReads | undefined;

  constructor(grants: Grants, version = "", implicit?: ImplicitReads) {
    this.#grants = grants;
    this.version = version;
    this.#implicit = implicit;
  }

  get isManagement(): boolean {
    return this === Permissions.management;
  }

  inRegion(capability: RegionCapability): boolean {
    return this.isManagement || this.#grants.region.has(capability);
  }

  inNamespace(namespace: string, capability: NamespaceCapability): boolean {
    if (this.isManagement || this.#grants.namespaces.get(namespace).has(capability)) return true;
    return capability === "read-services" && this.#isHome(namespace) && !this.#denies(namespace);
  }

  /**
   * Says whether the caller has the capability in any namespace. It looks only at the rules, so the answer does not
   * reveal which namespaces exist.
   */
  inAnyNamespace(capability: NamespaceCapability): boolean {
    if (this.isManagement || this.#grants.namespaces.anywhere.has(capability)) return true;
    return capability === "read-services" && this.#implicit !== undefined;
  }

  /** Says whether the caller may do anything at all in a namespace. */
  seesNamespace(namespace: string): boolean {
    if (this.isManagement) return true;
    if (this.#denies(namespace)) return false;
    const { namespaces, variableNamespaces } = this.#grants;
    return namespaces.get(namespace).size > 0 || variableNamespaces.get(namespace).size > 0 || this.#isHome(namespace);
  }

  /** Says whether the caller could list any variable of a namespace, or of any namespace if it is `*`. */
  listsVariablesIn(namespace: string): boolean {
    const listsAny =
      this.isManagement || this.#grants.variables.anywhere.has("list") || Boolean(this.#implicit?.paths.length);
    return listsAny && (namespace === "*" || this.seesNamespace(namespace));
  }

  writesAnyVariable(): boolean {
    return this.isManagement || this.#grants.variables.anywhere.has("write");
  }

  onVariable(namespace: string, path: string, capability: VariableCapability): boolean {
    if (this.isManagement) return true;
    const granted = this.#grants.variables.get(variableKey(namespace, path));
    if (granted.has(DENY) || this.#denies(namespace)) return false;
    if (granted.has(capability)) return true;
    const isReading = capability === "read" || capability === "list";
    return isReading && this.#isHome(namespace) && this.#implicit?.paths.includes(path) === true;
  }

  onNodePool(pool: string, capability: PoolCapability): boolean {
    return this.isManagement || this.#grants.nodePools.get(pool).has(capability);
  }

  /**
   * Says whether the caller's jobs may run in a pool. They may, unless a rule denies the pool. The pool `all` includes
   * every node, so it counts as denied if any pool is.
   */
  mayRunIn(pool: string): boolean {
    const { nodePools } = this.#grants;
    return !(pool === "all" ? nodePools.anywhere : nodePools.get(pool)).has(DENY);
  }

  onHostVolume(volume: string, capability: MountCapability): boolean {
    return this.isManagement || this.#grants.hostVolumes.get(volume).has(capability);
  }

  #denies(namespace: string): boolean {
    return this.#grants.namespaces.get(namespace).has(DENY);
  }

  #isHome(namespace: string): boolean {
    return this.#implicit?.namespaces.includes(namespace) === true;
  }
}
