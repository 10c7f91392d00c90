import { type Failure, ok, type Result } from "#core/base";
import {
  allocIdOf,
  type CatalogueNode,
  isOwnedBy,
  type ListedCheck,
  type ListedService,
  type Registrant,
  type Registration,
  repairOf,
  type WorkloadService,
} from "#core/consul";
import type { Access, ConsulApi, ConsulPorts } from "./contract.ts";
import type { Workload } from "./files.ts";
import type { Logins } from "./logins.ts";

/** A round ends after this many registrations, so that deregistrations never wait behind a long queue. */
const REGISTRATIONS_PER_ROUND_MAX = 32;
/** The time until a request that Consul has refused is sent again. */
const REFUSED_RETRY_MS = 3_000;

/** The services of one allocation. */
interface Claim {
  /** Undefined while the tasks are being taken over. Their services then stay in Consul as they are. */
  readonly services: readonly WorkloadService[] | undefined;
  readonly needsChecks: () => boolean;
  /** Called after every round. */
  readonly synced: () => void;
}

interface Wanted {
  readonly registration: Registration;
  readonly namespace?: string;
  readonly workload?: Workload;
}

/** The progress of a service that is wanted, or that has not been removed yet. */
interface Progress {
  access?: Access;
  refusal?: string | undefined;
  retryAtMs?: number;
  /** Removals have a time of their own, so that a refused registration does not delay them. */
  retryRemovalAtMs?: number;
  /** The number of the last attempt to register the service, among those of all services. */
  turn?: number;
  isForced?: boolean;
  /** The results of script checks that Consul has received, by the ids of the checks. */
  readonly sent: Map<string, ListedCheck>;
}

interface RegistryPorts extends ConsulPorts {
  readonly logins: Logins;
  readonly wake: () => void;
  readonly registrant: () => Registrant;
}

/**
 * Makes the services of a Consul agent match the wanted ones. Every round begins with Consul's own list, so the same
 * steps also repair what a crash on either side has left behind.
 */
export class Registry {
  readonly #ports: RegistryPorts;
  readonly #claims = new Map<string, Claim>();
  readonly #progress = new Map<string, Progress>();
  readonly #scriptResults = new Map<string, ListedCheck>();
  #advertised: readonly Registration[] = [];
  #listed = new Map<string, ListedService>();
  #trouble: Failure | undefined;
  #lastTurn = 0;

  constructor(ports: RegistryPorts) {
    this.#ports = ports;
  }

  advertise(registrations: readonly Registration[]): void {
    this.#advertised = registrations;
    this.#ports.wake();
  }

  claim(allocId: string, claim: Claim | undefined): void {
    if (claim) this.#claims.set(allocId, claim);
    else this.#claims.delete(allocId);
    this.#ports.wake();
  }

  /** A result with an unchanged status only renews the check's TTL, so it waits for the next round. */
  reportScript(checkId: string, result: Omit<ListedCheck, "CheckID"> | undefined): void {
    if (!result) return void this.#scriptResults.delete(checkId);
    if (this.#scriptResults.get(checkId)?.Status !== result.Status) this.#ports.wake();
    this.#scriptResults.set(checkId, { ...result, CheckID: checkId });
  }

  /** Returns a service as Consul has it, unless Consul is unavailable, and the reason why it cannot be registered. */
  stateOf(id: string): { readonly listed: ListedService | undefined; readonly problem: string | undefined } {
    if (this.#trouble) return { listed: undefined, problem: `Consul is unavailable: ${this.#trouble.message}` };
    return { listed: this.#listed.get(id), problem: this.#progress.get(id)?.refusal };
  }

  get isUsed(): boolean {
    return this.#claims.size > 0;
  }

  get needsChecks(): boolean {
    return [...this.#claims.values()].some((claim) => claim.needsChecks());
  }

  get registeredAllocations(): ReadonlySet<string | undefined> {
    return new Set([...this.#listed.keys()].map(allocIdOf));
  }

  get counts(): { readonly services: number; readonly checks: number } {
    const checks = [...this.#listed.values()].reduce((sum, { Checks }) => sum + (Checks?.length ?? 0), 0);
    return { services: this.#listed.size, checks };
  }

  notify(trouble: Failure | undefined): void {
    this.#trouble = trouble;
    for (const claim of this.#claims.values()) claim.synced();
  }

  /** If Consul refuses to list its services, the round goes on with the last list. */
  async sync(api: ConsulApi): Promise<Result<unknown>> {
    const all = await api.services();
    if (all.ok) this.#listed = this.#ownOf(all.value);
    else if (all.failure.code !== "denied") return all;
    const wanted = this.#wanted();
    const removed = await this.#removeOthers(api, wanted);
    const registered = removed.ok ? await this.#registerAll(api, wanted) : removed;
    return all.ok ? registered : all;
  }

  /** Repairs the catalogue, which the Consul agent fails to update if the token of a service has been revoked. */
  async audit(api: ConsulApi, node: CatalogueNode): Promise<Result<unknown>> {
    const all = await api.catalogue(node);
    if (!all.ok || !all.value) return all;
    const [catalogued, wanted] = [this.#ownOf(all.value), this.#wanted()];
    for (const id of this.#listed.keys()) if (!catalogued.has(id)) this.#progressOf(id).isForced = true;
    for (const [id, service] of catalogued) {
      if (this.#listed.has(id) || wanted.has(id) || this.#isHeld(id)) continue;
      const removed = await api.removeFromCatalogue(node, service);
      if (!removed.ok) return removed;
    }
    return ok(undefined);
  }

  #ownOf(services: readonly ListedService[]): Map<string, ListedService> {
    const registrant = this.#ports.registrant();
    return new Map(services.filter((each) => isOwnedBy(each, registrant)).map((each) => [each.ID, each]));
  }

  #wanted(): Map<string, Wanted> {
    const wanted = new Map<string, Wanted>(this.#advertised.map((registration) => [registration.ID, { registration }]));
    for (const [allocId, { services = [] }] of this.#claims)
      for (const { registration, namespace, task } of services)
        wanted.set(registration.ID, {
          registration,
          namespace,
          workload: { allocId, task, service: registration.Name },
        });
    return wanted;
  }

  #isHeld(id: string): boolean {
    const claim = this.#claims.get(allocIdOf(id) ?? "");
    return claim !== undefined && claim.services === undefined;
  }

  #progressOf(id: string): Progress {
    const progress = this.#progress.get(id) ?? { sent: new Map() };
    this.#progress.set(id, progress);
    return progress;
  }

  async #removeOthers(api: ConsulApi, wanted: ReadonlyMap<string, Wanted>): Promise<Result<unknown>> {
    for (const [id, { Namespace: namespace }] of this.#listed) {
      if (wanted.has(id) || this.#isHeld(id)) continue;
      const progress = this.#progressOf(id);
      const { access, retryRemovalAtMs = 0 } = progress;
      if (this.#ports.clock.monotonicMs() < retryRemovalAtMs) continue;
      let removed = await api.deregister(id, { namespace });
      if (!removed.ok && removed.failure.code === "denied" && access) removed = await api.deregister(id, access);
      if (removed.ok) this.#listed.delete(id);
      else if (removed.failure.code === "unavailable") return removed;
      else progress.retryRemovalAtMs = this.#refused(id, removed.failure);
    }
    for (const id of this.#progress.keys()) if (!wanted.has(id) && !this.#listed.has(id)) this.#progress.delete(id);
    return ok(undefined);
  }

  /** The services take turns, because those that Consul keeps refusing would otherwise use up every round. */
  async #registerAll(api: ConsulApi, wanted: ReadonlyMap<string, Wanted>): Promise<Result<unknown>> {
    let count = 0;
    const turnOf = (id: string): number => this.#progress.get(id)?.turn ?? 0;
    for (const [id, service] of [...wanted].sort(([left], [right]) => turnOf(left) - turnOf(right))) {
      const sent = await this.#register(api, service, this.#progressOf(id));
      if (sent.ok && !sent.value) continue;
      this.#progressOf(id).turn = ++this.#lastTurn;
      if (!sent.ok) this.#progressOf(id).retryAtMs = this.#refused(id, sent.failure);
      // One job can provoke such a failure, so only the list in the next round decides whether Consul is unavailable.
      if (!sent.ok && sent.failure.code === "unavailable") return ok(this.#ports.wake());
      if (++count >= REGISTRATIONS_PER_ROUND_MAX) return ok(this.#ports.wake());
    }
    return ok(undefined);
  }

  /** Returns whether a registration was sent. */
  async #register(
    api: ConsulApi,
    { registration, namespace, workload }: Wanted,
    progress: Progress,
  ): Promise<Result<boolean>> {
    const { clock, logins, registrant } = this.#ports;
    const { login, failure } = workload ? logins.request(workload) : {};
    if (!login && failure) progress.refusal = failure.message;
    if ((workload && !login) || clock.monotonicMs() < (progress.retryAtMs ?? 0)) return ok(false);
    const access = (progress.access = { token: login?.secret, namespace });
    const by = { ...registrant(), accessorId: login?.accessorId ?? "", isForced: progress.isForced ?? false };
    const repair = repairOf(registration, this.#listed.get(registration.ID), by);
    if (repair) {
      const registered = await api.register(repair, access);
      if (!registered.ok) return registered;
      this.#listed.set(repair.ID, asListed(repair));
      progress.isForced = false;
      progress.sent.clear();
    }
    const sent = await this.#sendScriptResults(api, registration.ID, progress);
    if (!sent.ok) return sent;
    progress.refusal = undefined;
    return ok(repair !== undefined);
  }

  async #sendScriptResults(api: ConsulApi, id: string, { sent, access = {} }: Progress): Promise<Result<unknown>> {
    const listed = this.#listed.get(id);
    const checks = [...(listed?.Checks ?? [])];
    for (const [position, { CheckID, Status }] of checks.entries()) {
      const result = this.#scriptResults.get(CheckID);
      if (!result || (sent.get(CheckID) === result && Status === result.Status)) continue;
      const updated = await api.updateCheck(result, access);
      if (!updated.ok) return updated;
      sent.set(CheckID, result);
      checks[position] = result;
    }
    return ok(listed && this.#listed.set(id, { ...listed, Checks: checks }));
  }

  /** Notes a refusal, and returns the time for the next attempt. */
  #refused(id: string, { message }: Failure): number {
    const progress = this.#progressOf(id);
    if (progress.refusal === undefined) this.#ports.logger.log("warn", `cannot update the service ${id}: ${message}`);
    progress.refusal = message;
    return this.#ports.clock.monotonicMs() + REFUSED_RETRY_MS;
  }
}

/** Returns a service as Consul lists it directly after its registration. */
function asListed(registration: Registration): ListedService {
  const Checks = registration.Checks.map(({ CheckID, Status }) => ({
    CheckID,
    Status: typeof Status === "string" ? Status : "critical",
    Output: "",
  }));
  return { ...registration, Checks };
}
