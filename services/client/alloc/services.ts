import { err, failure, FailureError, failureOf, ok, type Result } from "#core/base";
import { type WorkloadService, workloadServices } from "#core/consul";
import { type Check, checksOf, offeredServices, type Serving, servingNow } from "#core/discovery";
import {
  type Allocation,
  type AllocNetworkStatus,
  type CheckResult,
  type OfferedService,
  proxiesIn,
  type TaskGroup,
  Task,
} from "#core/model";
import type { AllocMachine, AllocSnapshot, ChecksHealth } from "#core/runner";
import { empty } from "#core/schema";
import type { TaskAddress } from "#client/driver/contract";
import { forgetInserted, interpolate, type Scope } from "#client/task";
import { type WasReady, AllocChecks } from "./checks.ts";
import { type ConsulHooks, ConsulServices } from "./consul-services.ts";
import type { AllocEnvironment, GroupInJob } from "./contract.ts";
import { scopeOf } from "./launch.ts";
import { AllocProxies } from "./proxies.ts";

const ADDRESS = "unique.network.ip-address";
/** The maximum size of an allocation's resolved services. References enlarge them, and each check repeats a name. */
const RESOLVED_CHARACTERS_MAX = 2_000_000;
/** This is added for each string, because even an empty one costs time and memory. */
const STRING_OVERHEAD = 5;
/** The servers admit far fewer checks, but a job that an earlier release has stored may have any number. */
const RUNNING_CHECKS_MAX = 2_000;
const TOO_LARGE = `they have more than ${RESOLVED_CHARACTERS_MAX} characters with their checks; shorten names and tags`;

type DriverAddresses = ReadonlyMap<string, TaskAddress | undefined>;

interface Found {
  readonly allocation: Allocation;
  readonly serving: string;
  readonly offered: readonly OfferedService[];
}

/** Tracks the services that an allocation offers, and their checks. */
export class AllocServices {
  readonly proxies: AllocProxies;
  readonly #environment: AllocEnvironment;
  readonly #checks: AllocChecks;
  readonly #hooks: ConsulHooks;
  #consul: ConsulServices | undefined;
  /** The readiness of the services under an earlier agent. It is dropped once the checks have been started. */
  #wasReady: WasReady | undefined;
  #scopes: { readonly inputs: readonly unknown[]; readonly byOwner: Map<string | undefined, Scope> } | undefined;
  #found: Found | undefined;
  #network: AllocNetworkStatus | undefined;

  constructor(environment: AllocEnvironment, hooks: ConsulHooks, allocation: Allocation, restored?: AllocSnapshot) {
    this.proxies = new AllocProxies(environment.clock, hooks, restored !== undefined);
    this.#environment = environment;
    this.#checks = new AllocChecks(environment, hooks);
    this.#hooks = hooks;
    this.#wasReady = restored && readinessIn(restored, allocation);
  }

  /**
   * Finds out which services the allocation offers after a change. Interpolation takes much longer than the rest of a
   * transition, so it happens only if the allocation or the set of serving tasks has changed.
   */
  follow(
    of: GroupInJob,
    machine: AllocMachine,
    addressesOf: () => DriverAddresses,
    isRecovering: () => boolean,
  ): Result<unknown> {
    this.#network = this.#environment.networks.statusOf(of.allocation.id) ?? this.#network;
    if (hasServices(of.group, "consul"))
      this.#consul ??= new ConsulServices(of.allocation.id, this.#environment, this.#hooks);
    if (!this.#consul && !this.#found && !hasServices(of.group, "nomad")) return ok(undefined);
    // Consul is not updated during a takeover, because a driver knows the address of a task only after recovering it.
    const isPremature = isRecovering() && !machine.isStopping;
    const serving = this.#serving(of.group, machine);
    const addresses = addressesOf();
    const text = JSON.stringify([serving, this.#network, [...addresses], isPremature]);
    if (this.#found?.allocation === of.allocation && this.#found.serving === text) return ok(undefined);
    const found = this.#find(of, serving, addresses);
    const { offered, checks, inConsul } = found.ok ? found.value : { offered: [], checks: [], inConsul: [] };
    this.#found = { allocation: of.allocation, serving: text, offered };
    this.#checks.update(checks, this.#wasReady);
    this.#wasReady = undefined;
    const updated = isPremature ? undefined : this.#consul?.update(inConsul);
    return updated?.ok === false ? updated : found;
  }

  get readiness(): AllocSnapshot["readiness"] {
    return this.#checks.readiness;
  }

  get offered(): readonly OfferedService[] {
    const { notReady } = this.#checks;
    return (this.#found?.offered ?? []).map((each) => ({ ...each, notReady: each.notReady || notReady.has(each.key) }));
  }

  /** The last known addresses of the group, if it has a network of its own. */
  get network(): AllocNetworkStatus | undefined {
    return this.#network;
  }

  /**
   * Combines the health of the proxies with that of the checks. The checks count only if `hasChecks` is set. The
   * proxies always count, because an allocation whose proxy does not work gets no requests.
   */
  health(group: TaskGroup, hasChecks: boolean): ChecksHealth {
    const checks = hasChecks ? [this.#checks.health, ...(this.#consul ? [this.#consul.health] : [])] : [];
    const all = [this.proxies.health(group), ...checks];
    const passingMs = Math.min(...all.map((each) => each.passingMs));
    return { trouble: all.find(({ trouble }) => trouble !== undefined)?.trouble, passingMs };
  }

  results(name: string): Record<string, CheckResult> {
    return this.#checks.results(name);
  }

  stop(): void {
    this.#checks.update([]);
    this.#consul?.detach();
  }

  /** Returns what is serving now. The task of a proxy is left out until its Envoy has accepted its configuration. */
  #serving(group: TaskGroup, machine: AllocMachine): Serving {
    const serving = servingNow(machine);
    const unready = proxiesIn(group).flatMap(({ task }) => (this.proxies.isServing(task.name) ? [] : [task.name]));
    return { ...serving, tasks: serving.tasks.filter((task) => !unready.includes(task)) };
  }

  /** Keeps the scopes while their inputs stay the same. Otherwise each task that starts would rebuild all of them. */
  #scopesFor({ allocation }: GroupInJob): Map<string | undefined, Scope> {
    const { node, networks } = this.#environment;
    const inputs = [allocation, node(), JSON.stringify(networks.statusOf(allocation.id))];
    if (!this.#scopes?.inputs.every((input, index) => input === inputs[index]))
      this.#scopes = { inputs, byOwner: new Map() };
    for (const scope of this.#scopes.byOwner.values()) forgetInserted(scope);
    return this.#scopes.byOwner;
  }

  #find(
    of: GroupInJob,
    serving: Serving,
    driverAddresses: DriverAddresses,
  ): Result<{ offered: OfferedService[]; checks: Check[]; inConsul: WorkloadService[] }> {
    const services = [of.group, ...(of.group.tasks ?? [])].flatMap((owner) => owner.services ?? []);
    if (services.reduce((sum, { checks }) => sum + (checks?.length ?? 0), 0) > RUNNING_CHECKS_MAX)
      return err("too_large", `they have more than ${RUNNING_CHECKS_MAX} checks; combine checks or split the group`);
    const scopes = this.#scopesFor(of);
    const scopeFor = (owner: string | undefined): Scope => {
      const known = scopes.get(owner);
      if (known) return known;
      const task = (of.group.tasks ?? []).find(({ name }) => name === owner) ?? empty(Task);
      const scope = scopeOf({ ...of, task }, this.#environment);
      scopes.set(owner, scope);
      return scope;
    };
    let characters = 0;
    const resolve = (text: string, owner: string | undefined): string => {
      const resolved = interpolate(text, scopeFor(owner));
      characters += STRING_OVERHEAD + Math.max(text.length, resolved.length);
      if (characters > RESOLVED_CHARACTERS_MAX) throw new FailureError(failure("too_large", TOO_LARGE));
      return resolved;
    };
    const from = {
      ...of,
      serving,
      network: this.#network,
      driverAddresses,
      nodeAddress: this.#environment.node().attributes?.[ADDRESS] ?? "",
      resolve,
    };
    try {
      return ok({ offered: offeredServices(from), checks: checksOf(from), inConsul: workloadServices(from) });
    } catch (thrown) {
      return { ok: false, failure: failureOf(thrown) };
    }
  }
}

function hasServices(group: TaskGroup, wanted: string): boolean {
  const offers = ({ services }: TaskGroup | Task) => services?.some(({ provider }) => provider === wanted) === true;
  return offers(group) || group.tasks?.some(offers) === true;
}

/** Release 0.1.0 stored no readiness. The health of the allocation is then the best guess. */
function readinessIn({ readiness }: AllocSnapshot, { deploymentStatus }: Allocation): WasReady {
  const known = new Map(readiness);
  return (key) => (readiness ? known.get(key) : deploymentStatus?.healthy || undefined);
}
