import { ok, type Result } from "#core/base";
import {
  type CheckVerdict,
  judgeCheck,
  type ListedCheck,
  serviceNameRefusal,
  type WatchedCheck,
  type WorkloadService,
} from "#core/consul";
import { FAILING_CHECK_DETAIL } from "#core/model";
import { type ChecksHealth, type EventDraft, events } from "#core/runner";
import type { Registry } from "#client/consul";
import type { CheckHooks } from "./checks.ts";
import type { AllocEnvironment } from "./contract.ts";
import { type LiveTask, repeatScript } from "./script-check.ts";

const ANSWER_LENGTH = 200;
/** The time for which a check must fail before an event names it. Most checks fail briefly while their task starts. */
const FAILING_NOTICE_MS = 10_000;

export interface ConsulHooks extends CheckHooks {
  readonly liveTasks: () => readonly LiveTask[];
  readonly note: (event: EventDraft) => void;
  /** Whether the health of the allocation is still undecided. */
  readonly awaitsHealth: () => boolean;
}

type Offered = WorkloadService & { readonly registry: Registry };

interface Followed {
  readonly stop: AbortController;
  verdict?: CheckVerdict;
  result?: ListedCheck | undefined;
  ownStatus?: string | undefined;
  /** The time at which the results of the check began to block a rollout. */
  blockingSinceMs?: number | undefined;
}

/** Offers the services of one allocation in Consul, runs their script checks, and acts on the results of all checks. */
export class ConsulServices {
  readonly #allocId: string;
  readonly #environment: AllocEnvironment;
  readonly #hooks: ConsulHooks;
  readonly #checks = new Map<string, Followed>();
  #services: readonly Offered[] = [];
  #isKnown = false;
  #hasProblem = false;
  #wasPassing = false;
  #hasNamedCheck = false;

  /** The services that a previous agent has registered stay in Consul until the first `update`. */
  constructor(allocId: string, environment: AllocEnvironment, hooks: ConsulHooks) {
    this.#allocId = allocId;
    this.#environment = environment;
    this.#hooks = hooks;
    for (const { registry } of environment.consul.clusters.values()) this.#claim(registry, undefined);
  }

  update(services: readonly WorkloadService[]): Result<unknown> {
    const { consul } = this.#environment;
    const found = services.map((service) => this.#withRegistry(service));
    this.#services = found.flatMap((each) => (each.ok ? each.value : []));
    for (const { registry } of consul.clusters.values()) {
      const own = this.#services.filter((service) => service.registry === registry);
      if (own.length > 0) this.#claim(registry, own);
      else registry.claim(this.#allocId, undefined);
    }
    this.#keepChecks(new Set(services.flatMap(({ checks }) => checks.map(({ id }) => id))));
    for (const { checks, registry } of this.#services)
      for (const check of checks) if (!this.#checks.has(check.id)) this.#begin(check, registry);
    this.#isKnown = true;
    this.#wasPassing = this.health.trouble === undefined;
    return found.find((each) => !each.ok) ?? ok(undefined);
  }

  /** Stops the script checks when the agent shuts down. The services stay registered, since the tasks keep running. */
  detach(): void {
    this.#keepChecks(new Set());
  }

  get health(): ChecksHealth {
    if (!this.#isKnown) return { passingMs: 0, trouble: "the agent is still taking over the tasks" };
    const nowMs = this.#environment.clock.monotonicMs();
    let passingMs = Infinity;
    for (const { registration, registry, checks } of this.#services) {
      const { listed, problem } = registry.stateOf(registration.ID);
      if (!listed || problem !== undefined)
        return { passingMs: 0, trouble: `service "${registration.Name}": ${problem ?? "it is not in Consul yet"}` };
      for (const { id, name } of checks.filter(({ onUpdate }) => onUpdate !== "ignore")) {
        const { verdict, result } = this.#checks.get(id) ?? {};
        if (verdict?.passingSinceMs === undefined)
          return { passingMs: 0, trouble: `check ${JSON.stringify(name)} does not pass: ${answerOf(result)}` };
        passingMs = Math.min(passingMs, nowMs - verdict.passingSinceMs);
      }
    }
    return { passingMs, trouble: undefined };
  }

  #withRegistry(service: WorkloadService): Result<Offered> {
    const cluster = this.#environment.consul.cluster(service.cluster);
    if (!cluster.ok) return cluster;
    const { registry, settings } = cluster.value;
    const failure = serviceNameRefusal(
      service.sidecarOf ?? service.registration.Name,
      settings.agentServiceNames ?? [],
    );
    return failure ? { ok: false, failure } : ok({ ...service, registry });
  }

  #claim(registry: Registry, services: readonly WorkloadService[] | undefined): void {
    const mayRestart = services?.some(({ checks }) => checks.some(({ restart }) => restart)) ?? false;
    const needsChecks = (): boolean => mayRestart || this.#hooks.awaitsHealth();
    registry.claim(this.#allocId, { services, needsChecks, synced: () => this.#synced() });
  }

  #keepChecks(ids: ReadonlySet<string>): void {
    for (const [id, { stop }] of this.#checks) {
      if (ids.has(id)) continue;
      stop.abort();
      this.#checks.delete(id);
    }
  }

  #begin(check: WatchedCheck, registry: Registry): void {
    const stop = new AbortController();
    const followed: Followed = { stop };
    this.#checks.set(check.id, followed);
    if (!check.script) return;
    const report = registry.reportScript.bind(registry, check.id);
    stop.signal.addEventListener("abort", () => report(undefined));
    const attempted = (status: string | undefined): void => void (followed.ownStatus = status);
    void repeatScript(check, {
      ...this.#hooks,
      timers: this.#environment.timers,
      signal: stop.signal,
      report,
      attempted,
    });
  }

  #synced(): void {
    let firstProblem: string | undefined;
    for (const { registration, registry, checks } of this.#services) {
      const { listed, problem } = registry.stateOf(registration.ID);
      firstProblem ??= problem && `Service "${registration.Name}" cannot be updated: ${problem}`;
      // While a service cannot be updated in Consul, its check results say nothing about the task, so ignore them.
      const results = new Map(problem ? [] : listed?.Checks?.map((result) => [result.CheckID, result]));
      for (const check of checks) this.#judge(check, results.get(check.id));
    }
    this.#nameFailingCheck();
    const [hasProblem, isPassing] = [firstProblem !== undefined, this.health.trouble === undefined];
    const isNews = hasProblem !== this.#hasProblem;
    if (!isNews && isPassing === this.#wasPassing) return;
    [this.#hasProblem, this.#wasPassing] = [hasProblem, isPassing];
    if (isNews) this.#hooks.note(events.hookMessage(firstProblem ?? "The services in Consul can be updated again"));
    this.#hooks.changed();
  }

  /**
   * Adds an event that names a check that keeps failing. An allocation gets only one such event, so that its checks
   * cannot push the other events out.
   */
  #nameFailingCheck(): void {
    if (this.#hasNamedCheck || !this.#hooks.awaitsHealth()) return;
    const nowMs = this.#environment.clock.monotonicMs();
    for (const { registration, checks } of this.#services)
      for (const { id, name } of checks) {
        const { result, blockingSinceMs = nowMs } = this.#checks.get(id) ?? {};
        if (!result || nowMs - blockingSinceMs < FAILING_NOTICE_MS) continue;
        const shown = name.slice(0, ANSWER_LENGTH);
        const message = `Consul check ${JSON.stringify(shown)} of service "${registration.Name}" is ${result.Status}: ${answerOf(result)}`;
        this.#hasNamedCheck = true;
        this.#hooks.note({ ...events.hookMessage(message), details: { [FAILING_CHECK_DETAIL]: shown } });
        return this.#hooks.changed();
      }
  }

  #judge(check: WatchedCheck, result: ListedCheck | undefined): void {
    const followed = this.#checks.get(check.id);
    if (!followed) return;
    const nowMs = this.#environment.clock.monotonicMs();
    const upMs = check.restart && this.#hooks.upMs(check.restart.tasks);
    followed.result = result;
    followed.verdict = judgeCheck(check, followed.verdict, { result, ownStatus: followed.ownStatus, nowMs, upMs });
    const isBlocking =
      Boolean(result?.Output) && check.onUpdate !== "ignore" && followed.verdict.passingSinceMs === undefined;
    followed.blockingSinceMs = isBlocking ? (followed.blockingSinceMs ?? nowMs) : undefined;
    if (followed.verdict.isRestartDue) this.#hooks.restart(check);
  }
}

function answerOf(result: ListedCheck | undefined): string {
  return result?.Output.replace(/\s+/g, " ").trim().slice(0, ANSWER_LENGTH) || "it has not run yet";
}
