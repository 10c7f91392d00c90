import { type Constraint, ENVOY_DRIVER, type Job, type Node, takesAnyEnvoy, type TaskGroup } from "#core/model";
import { escapesClass } from "./computed-class.ts";
import { constraintText, meets, type TextSearch } from "./constraint.ts";
import { DeviceNeeds, MISSING_DEVICES } from "./devices.ts";
import { NetworkNeeds } from "./networks.ts";

const DISTINCT = new Set(["distinct_hosts", "distinct_property"]);
/** The placeholder for the driver of a proxy task that can run either in Docker or with the node's own Envoy. */
export const ANY_ENVOY = `docker or ${ENVOY_DRIVER}`;
export const INELIGIBLE_CLASS = "computed class ineligible";

/** The constraints and drivers that keep a node from running a group, however much room it has. */
export interface Unmet {
  readonly constraints: readonly Constraint[];
  /** The names of the drivers that the node does not have, or that do not work there. */
  readonly drivers: readonly string[];
}

/**
 * Decides whether nodes can run a group at all. The answer is remembered for each computed class, so that ten thousand
 * similar nodes are checked only once. Constraints on values that differ within a class are checked for each node.
 */
export class Feasibility {
  readonly networks: NetworkNeeds;
  /** Undefined if the group asks for no devices. */
  readonly devices: DeviceNeeds | undefined;
  readonly #doNetworksEscape: boolean;
  readonly #search: TextSearch;
  readonly #drivers: readonly string[];
  readonly #shared: readonly Constraint[];
  readonly #escaping: readonly Constraint[];
  readonly #byClass = new Map<string, boolean>();
  readonly #unmetByClass = new Map<string, Unmet>();

  constructor(job: Job, group: TaskGroup, search: TextSearch) {
    const constraints = constraintsOf(job, group).filter((constraint) => !isDistinct(constraint.operand));
    const escapes = (constraint: Constraint): boolean =>
      escapesClass(constraint.lTarget) || escapesClass(constraint.rTarget);
    this.#search = search;
    this.networks = new NetworkNeeds(group.networks?.[0]);
    this.#doNetworksEscape = this.networks.hostNetworks.some(escapesClass);
    this.#drivers = driversOf(group);
    this.devices = DeviceNeeds.of(group, search);
    this.#shared = constraints.filter((constraint) => !escapes(constraint));
    this.#escaping = constraints.filter(escapes);
  }

  /**
   * Whether the outcome depends on more than the classes of nodes. If so, a change to any node must unblock a blocked
   * evaluation.
   */
  get escapesClass(): boolean {
    return this.#escaping.length > 0 || this.#doNetworksEscape || this.devices?.escapesClass === true;
  }

  /** The classes that were checked, and whether they can run the group. */
  get classes(): ReadonlyMap<string, boolean> {
    return this.#byClass;
  }

  /** Returns the reason why the node cannot run the group, or undefined if it can. */
  refuse(node: Node): string | undefined {
    const known = this.#byClass.get(node.computedClass);
    if (known === false) return INELIGIBLE_CLASS;
    if (known === undefined) {
      const reason = this.#refuseClass(node);
      this.#byClass.set(node.computedClass, reason === undefined);
      if (reason !== undefined) return reason;
    }
    if (!this.escapesClass) return undefined;
    const unmet = this.#escaping.find((constraint) => !meets(node, constraint, this.#search));
    if (unmet) return constraintText(unmet);
    return this.devices?.escapesClass && !this.devices.suits(node) ? MISSING_DEVICES : this.networks.refuse(node);
  }

  /** Returns all constraints and drivers that rule out the node. In contrast, `refuse` stops at the first. */
  unmetBy(node: Node): Unmet {
    const isUnmet = (constraint: Constraint): boolean => !meets(node, constraint, this.#search);
    let shared = this.#unmetByClass.get(node.computedClass);
    if (!shared) {
      const drivers = this.#drivers.filter((driver) => lacksDriver(node, driver));
      shared = { constraints: this.#shared.filter(isUnmet), drivers };
      this.#unmetByClass.set(node.computedClass, shared);
    }
    const own = this.#escaping.filter(isUnmet);
    return own.length === 0 ? shared : { ...shared, constraints: [...shared.constraints, ...own] };
  }

  #refuseClass(node: Node): string | undefined {
    const unmet = this.#shared.find((constraint) => !meets(node, constraint, this.#search));
    if (unmet) return constraintText(unmet);
    if (this.devices?.escapesClass === false && !this.devices.suits(node)) return MISSING_DEVICES;
    if (this.#drivers.some((driver) => lacksDriver(node, driver))) return "missing drivers";
    return this.#doNetworksEscape ? undefined : this.networks.refuse(node);
  }
}

/** Whether a constraint keeps allocations apart, instead of choosing nodes. */
export function isDistinct(operand: string): boolean {
  return DISTINCT.has(operand);
}

export function driversOf({ tasks }: TaskGroup): string[] {
  return [...new Set((tasks ?? []).map((task) => (takesAnyEnvoy(task) ? ANY_ENVOY : task.driver)))];
}

function lacksDriver(node: Node, name: string): boolean {
  if (name === ANY_ENVOY) return lacksDriver(node, "docker") && lacksDriver(node, ENVOY_DRIVER);
  const { drivers } = node;
  const info = drivers && Object.hasOwn(drivers, name) ? drivers[name] : undefined;
  return !(info?.detected && info.healthy);
}

export function constraintsOf(job: Job, group: TaskGroup): readonly Constraint[] {
  const tasks = (group.tasks ?? []).flatMap((task) => task.constraints ?? []);
  return [...(job.constraints ?? []), ...(group.constraints ?? []), ...tasks];
}

/**
 * Returns the level (the job or the group) on which `distinct_hosts` requires every allocation to be on its own node.
 */
export function distinctHosts(job: Job, group: TaskGroup): "job" | "group" | undefined {
  const asks = (constraints: readonly Constraint[] | null): boolean =>
    (constraints ?? []).some((constraint) => constraint.operand === "distinct_hosts" && constraint.rTarget !== "false");
  if (asks(job.constraints)) return "job";
  return asks(group.constraints) ? "group" : undefined;
}
