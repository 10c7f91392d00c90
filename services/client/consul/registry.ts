import { type Failure, ok, type Result } from "#core/base";
import {
  allocIdOf,
  type CatalogueNode,
  isOwnedBy,
  isSameRevision,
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
import { type Errand, ErrandScheduler } from "./errand-scheduler.ts";

/** The minimum time before a script result with an unchanged status is sent. It only renews the check's TTL. */
const SCRIPT_RENEWAL_MS = 3_000;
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
  /** Removals have their own retry time, so that a refused registration does not delay them. */
  retryRemovalAtMs?: number;
  /**
   * Whether Consul refused the result of a script. Finding the service correctly registered does not clear such a
   * refusal.
   */
  isResultRefused?: boolean;
  /** Whether the service must be registered again although it is unchanged, because the catalogue lacks it. */
  isForced?: boolean;
  /** The results of script checks that Consul has received, by the ids of the checks. */
  readonly sent: Map<string, { readonly result: ListedCheck; readonly atMs: number }>;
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
  readonly #schedulers: Readonly<Record<"removals" | "registrations" | "results", ErrandScheduler>>;
  #advertised: readonly Registration[] = [];
  #listed = new Map<string, ListedService>();
  #trouble: Failure | undefined;

  constructor(ports: RegistryPorts) {
    this.#ports = ports;
    const scheduler = (): ErrandScheduler => new ErrandScheduler(ports.clock, ports.wake);
    this.#schedulers = { removals: scheduler(), registrations: scheduler(), results: scheduler() };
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

  /**
   * Records the latest result of a script check. A changed status starts a round at once. An unchanged one only renews
   * the check's TTL, so it waits for the next round.
   */
  reportScript(checkId: string, result: Omit<ListedCheck, "CheckID"> | undefined): void {
    if (!result) return void this.#scriptResults.delete(checkId);
    if (this.#scriptResults.get(checkId)?.Status !== result.Status) this.#ports.wake();
    this.#scriptResults.set(checkId, { ...result, CheckID: checkId });
  }

  /**
   * Returns a service as Consul last listed it, and the reason why it cannot be updated, if there is one. During an
   * outage, only the reason is returned.
   */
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

  /**
   * Sends removals, registrations and the results of scripts, in this order. Each kind has its own time budget, so that
   * none can starve another. If Consul refuses to list its services, the round continues with the last list.
   */
  async sync(api: ConsulApi): Promise<Result<unknown>> {
    const [before, all] = [this.#listed, await api.services()];
    if (all.ok) this.#listed = this.#ownOf(all.value);
    else if (all.failure.code !== "denied") return all;
    const wanted = this.#wanted();
    // If the status of a check has changed, have the token of its service verified. The new status reaches the
    // catalogue only if that token is still valid.
    for (const [id, service] of this.#listed)
      if (statusesOf(service) !== statusesOf(before.get(id) ?? service))
        this.#ports.logins.doubt(wanted.get(id)?.workload);
    const removed = await this.#removeOthers(api, wanted);
    if (!removed.ok) return all.ok ? removed : all;
    const registered = await this.#schedulers.registrations.run(this.#registrations(api, wanted));
    const reported = await this.#schedulers.results.run(this.#results(api, wanted));
    // A single job can make these requests fail, so a failure does not prove that Consul is unavailable. Start another
    // round, whose request for the list of services decides that.
    if (!registered.ok || !reported.ok) this.#ports.wake();
    return all;
  }

  /** Repairs the catalogue, which the Consul agent fails to update if the token of a service has been revoked. */
  async audit(api: ConsulApi, node: CatalogueNode): Promise<Result<unknown>> {
    const all = await api.catalogue(node);
    if (!all.ok || !all.value) return all;
    const [catalogued, wanted] = [this.#ownOf(all.value), this.#wanted()];
    for (const [id, service] of this.#listed) {
      const copy = catalogued.get(id);
      if (!copy) this.#progressOf(id).isForced = true;
      if (!copy || !isSameRevision(copy, service)) this.#ports.logins.doubt(wanted.get(id)?.workload);
    }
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
      for (const { registration, namespace, task, sidecarOf } of services)
        wanted.set(registration.ID, {
          registration,
          namespace,
          workload: { allocId, task, service: sidecarOf ?? registration.Name },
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
    const errands = [...this.#listed.values()]
      .filter(({ ID }) => !wanted.has(ID) && !this.#isHeld(ID))
      .map((service) => ({ id: service.ID, allocId: allocIdOf(service.ID), run: () => this.#remove(api, service) }));
    const removed = await this.#schedulers.removals.run(errands);
    for (const id of this.#progress.keys()) if (!wanted.has(id) && !this.#listed.has(id)) this.#progress.delete(id);
    return removed;
  }

  async #remove(api: ConsulApi, { ID: id, Namespace: namespace }: ListedService): Promise<Result<boolean>> {
    const progress = this.#progressOf(id);
    const { access, retryRemovalAtMs = 0 } = progress;
    if (this.#ports.clock.monotonicMs() < retryRemovalAtMs) return ok(false);
    let removed = await api.deregister(id, { namespace });
    if (!removed.ok && removed.failure.code === "denied" && access) removed = await api.deregister(id, access);
    if (removed.ok) this.#listed.delete(id);
    else if (removed.failure.code === "unavailable") return removed;
    else progress.retryRemovalAtMs = this.#refused(id, removed.failure);
    return ok(true);
  }

  #registrations(api: ConsulApi, wanted: ReadonlyMap<string, Wanted>): Errand[] {
    return [...wanted].map(([id, service]) => ({
      id,
      allocId: service.workload?.allocId,
      run: () => this.#register(api, service),
    }));
  }

  #results(api: ConsulApi, wanted: ReadonlyMap<string, Wanted>): Errand[] {
    return [...wanted.values()].flatMap((service) =>
      service.registration.Checks.filter(({ CheckID }) => this.#scriptResults.has(CheckID)).map(({ CheckID: id }) => ({
        id,
        allocId: service.workload?.allocId,
        run: () => this.#sendResult(api, service, id),
      })),
    );
  }

  /**
   * Returns the token for a request about a service. Returns undefined while the service waits for its login, and
   * during the pause after a refusal.
   */
  #accessNow({ registration, namespace, workload }: Wanted): { access: Access; accessorId: string } | undefined {
    const { clock, logins } = this.#ports;
    const progress = this.#progressOf(registration.ID);
    const { login, failure } = workload ? logins.request(workload) : {};
    if (!login && failure) progress.refusal = failure.message;
    if ((workload && !login) || clock.monotonicMs() < (progress.retryAtMs ?? 0)) return undefined;
    progress.access = { token: login?.secret, namespace };
    return { access: progress.access, accessorId: login?.accessorId ?? "" };
  }

  async #register(api: ConsulApi, service: Wanted): Promise<Result<boolean>> {
    const { registration } = service;
    const [progress, allowed] = [this.#progressOf(registration.ID), this.#accessNow(service)];
    if (!allowed) return ok(false);
    const by = { ...this.#ports.registrant(), accessorId: allowed.accessorId, isForced: progress.isForced ?? false };
    const repair = repairOf(registration, this.#listed.get(registration.ID), by);
    if (repair) {
      const registered = await api.register(repair, allowed.access);
      if (!registered.ok) return this.#postpone(service, registered.failure);
      this.#listed.set(repair.ID, asListed(repair));
      progress.isForced = false;
      progress.isResultRefused = false;
      progress.sent.clear();
    }
    if (!progress.isResultRefused) progress.refusal = undefined;
    return ok(repair !== undefined);
  }

  async #sendResult(api: ConsulApi, service: Wanted, checkId: string): Promise<Result<boolean>> {
    const { ID: id } = service.registration;
    const [progress, listed, result] = [this.#progressOf(id), this.#listed.get(id), this.#scriptResults.get(checkId)];
    const check = listed?.Checks?.find(({ CheckID }) => CheckID === checkId);
    if (!listed || !check || !result) return ok(false);
    const [last, atMs] = [progress.sent.get(checkId), this.#ports.clock.monotonicMs()];
    const isFresh = last !== undefined && (last.result === result || atMs - last.atMs < SCRIPT_RENEWAL_MS);
    const allowed = isFresh && check.Status === result.Status ? undefined : this.#accessNow(service);
    if (!allowed) return ok(false);
    const updated = await api.updateCheck(result, allowed.access);
    if (updated.ok && progress.isResultRefused) progress.refusal = undefined;
    progress.isResultRefused = !updated.ok;
    if (!updated.ok) return this.#postpone(service, updated.failure);
    progress.sent.set(checkId, { result, atMs });
    this.#listed.set(id, { ...listed, Checks: (listed.Checks ?? []).map((each) => (each === check ? result : each)) });
    return ok(true);
  }

  /** Pauses the requests about a service after a failure. Other services go on, unless Consul seems to be unavailable. */
  #postpone({ registration, workload }: Wanted, failure: Failure): Result<boolean> {
    if (failure.code === "denied") this.#ports.logins.doubt(workload);
    this.#progressOf(registration.ID).retryAtMs = this.#refused(registration.ID, failure);
    return failure.code === "unavailable" ? { ok: false, failure } : ok(true);
  }

  /** Notes a refusal, and returns the time for the next attempt. */
  #refused(id: string, { message }: Failure): number {
    const progress = this.#progressOf(id);
    if (progress.refusal === undefined) this.#ports.logger.log("warn", `cannot update the service ${id}: ${message}`);
    progress.refusal = message;
    return this.#ports.clock.monotonicMs() + REFUSED_RETRY_MS;
  }
}

function statusesOf({ Checks = [] }: ListedService): string {
  return Checks.map(({ CheckID, Status }) => `${CheckID} ${Status}`)
    .sort()
    .join();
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
