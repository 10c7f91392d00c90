import { err, failureOf, ok, type Result, shortId, type TimerHandle } from "#core/base";
import {
  type CallerReport,
  type Deployment,
  deploymentStateOf,
  isDeploymentActive,
  progressiveStatesOf,
} from "#core/model";
import { type ProgressiveCommand, reportPauseMs } from "#core/progressive";
import type { ChangeSet } from "#core/store";
import { Absentees } from "./absentees.ts";
import { GroupRun, type Pacing } from "./group-run.ts";
import type { ProgressivePorts } from "./ports.ts";

const TURN_MS = 500;
/**
 * Figures that are only displayed are written this often for each deployment. With many deployments the pause grows, so
 * that there are at most 20 such writes a second.
 */
const REFRESH_MS = 2_000;
const REFRESH_PER_DEPLOYMENT_MS = 50;
/** The maximum number of commands that wait for one deployment. */
const WAITING_MAX = 16;

interface Followed {
  readonly runs: Map<string, GroupRun>;
  /** The turns and commands of a deployment run one after the other. This resolves after the last one. */
  work: Promise<unknown>;
  waiting: number;
}

/** Drives the progressive deployments of a region during one term of a leader. */
export class ProgressiveDriver {
  readonly #ports: ProgressivePorts;
  readonly #followed = new Map<string, Followed>();
  readonly #absentees: Absentees;
  /** The pause that the previous leader has asked of the nodes. */
  readonly #inheritedPauseMs: number;
  #pacing: Pacing = { pauseMs: reportPauseMs(0), refreshMs: REFRESH_MS };
  #timer: TimerHandle | undefined;
  #isStopped = false;

  constructor(ports: ProgressivePorts) {
    this.#ports = ports;
    this.#absentees = new Absentees(ports);
    for (const id of ports.store.activeDeployments) this.#follow(id);
    const deployments = [...this.#followed.keys()].flatMap((id) => this.#active(id) ?? []);
    const states = deployments.flatMap((deployment) => progressiveStatesOf(deployment));
    this.#inheritedPauseMs = reportPauseMs(states.reduce((sum, { callers }) => sum + callers, 0));
  }

  changed({ rows }: ChangeSet): void {
    for (const { table, id } of rows) if (table === "deployments") this.#follow(id);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    for (const id of this.#followed.keys()) this.#forget(id);
  }

  /** Takes the reports of a node's proxies, and returns the pause until its next ones. */
  hear(nodeId: string, reports: readonly CallerReport[]): number {
    for (const report of reports)
      for (const run of this.#followed.get(report.deploymentId)?.runs.values() ?? [])
        if (run.progression.plan.service === report.calledService) run.hear(nodeId, report);
    return this.#pacing.pauseMs;
  }

  /** Applies a command to those of the named groups that can obey it. Returns the index of the last entry. */
  async obey(id: string, command: ProgressiveCommand, groups: readonly string[]): Promise<Result<number>> {
    const followed = this.#followed.get(id);
    if (!followed) return notProgressive(command);
    if (followed.waiting > WAITING_MAX)
      return err("unavailable", "too many commands wait for this deployment", { hint: "try again" });
    return this.#enqueue(followed, async () => {
      const runs = this.#runsOf(id, followed);
      const known = runs.map(([name]) => name);
      const unknown = groups.find((name) => !known.includes(name));
      if (unknown !== undefined && known.length > 0)
        return err("bad_request", `can't ${command}: no group ${JSON.stringify(unknown)} moves traffic in steps`, {
          hint: `these groups do: ${known.join(", ")}`,
        });
      const named = runs.filter(([name]) => groups.length === 0 || groups.includes(name));
      const outcomes = named.map(([, run]) => run.progression.obey(command, this.#ports.clock.nowMs()));
      return outcomes.some((each) => each.ok)
        ? this.#turn(id, followed)
        : (outcomes.find((each) => !each.ok) ?? notProgressive(command));
    });
  }

  #follow(id: string): void {
    const deployment = this.#active(id);
    if (!deployment || this.#followed.has(id) || progressiveStatesOf(deployment).length === 0) return;
    this.#followed.set(id, { runs: new Map(), work: Promise.resolve(), waiting: 0 });
    this.#timer ??= this.#ports.timers.after(0, () => this.#tick());
  }

  #active(id: string): Deployment | undefined {
    const deployment = this.#ports.store.deployments.get(id);
    return deployment && isDeploymentActive(deployment) && !this.#isStopped ? deployment : undefined;
  }

  #tick(): void {
    this.#absentees.forget();
    let proxies = 0;
    for (const [id, followed] of this.#followed) {
      for (const run of followed.runs.values()) proxies += run.progression.callers.size;
      if (followed.waiting > 0) continue;
      if (this.#active(id)) void this.#enqueue(followed, () => this.#turn(id, followed));
      else this.#forget(id);
    }
    const refreshMs = Math.max(REFRESH_MS, this.#followed.size * REFRESH_PER_DEPLOYMENT_MS);
    this.#pacing = { pauseMs: reportPauseMs(proxies), refreshMs };
    this.#timer = this.#followed.size > 0 ? this.#ports.timers.after(TURN_MS, () => this.#tick()) : undefined;
  }

  /**
   * Runs `act` after the earlier work of the deployment. Exceptions are caught and logged, because one that is caused
   * by the stored state would otherwise crash each new leader in turn.
   */
  #enqueue(followed: Followed, act: () => Promise<Result<number>>): Promise<Result<number>> {
    followed.waiting++;
    const done = followed.work.then(act).catch((error: unknown) => {
      const failure = failureOf(error);
      this.#ports.logger.log("error", "a progressive deployment is stuck because of a bug", {
        reason: failure.message,
      });
      return { ok: false, failure } as const;
    });
    followed.work = done.then(() => followed.waiting--);
    return done;
  }

  async #turn(id: string, followed: Followed): Promise<Result<number>> {
    let index = 0;
    for (const [name, run] of this.#runsOf(id, followed)) {
      const written = await run.turn(this.#pacing, this.#absentees);
      if (!written.ok) {
        // The decision is lost, so the next turn starts again from the stored state.
        followed.runs.delete(name);
        void run.close();
        return written;
      }
      index = Math.max(index, written.value);
    }
    return ok(index);
  }

  /** Returns the runs of a deployment's groups, after opening those that are missing. */
  #runsOf(id: string, { runs }: Followed): [string, GroupRun][] {
    const deployment = this.#active(id);
    if (!deployment) return [];
    for (const name of Object.keys(deployment.taskGroups ?? {})) {
      const run = runs.has(name) ? undefined : GroupRun.open(this.#ports, deployment, name);
      if (!run) continue;
      if (deploymentStateOf(deployment, name)?.progressive?.checkpoint === "") this.#refuseRival(run);
      else
        run.progression.awaitReports(Math.max(this.#inheritedPauseMs, this.#pacing.pauseMs), this.#ports.clock.nowMs());
      runs.set(name, run);
    }
    return [...runs];
  }

  /** Callers follow only one split for a service, so a second one must not begin. */
  #refuseRival(run: GroupRun): void {
    const others = [...this.#followed.values()].flatMap(({ runs }) => [...runs.values()]);
    const rival = others.find(
      ({ serviceKey, deployment }) => serviceKey === run.serviceKey && this.#active(deployment.id),
    );
    if (!rival) return;
    const reason = `deployment ${shortId(rival.deployment.id)} is already moving the traffic of this service`;
    run.progression.withdraw("rolled-back", reason, this.#ports.clock.nowMs());
  }

  #forget(id: string): void {
    for (const run of this.#followed.get(id)?.runs.values() ?? []) void run.close();
    this.#followed.delete(id);
  }
}

function notProgressive(command: ProgressiveCommand): Result<never> {
  return err("bad_request", `can't ${command}: the deployment moves no traffic in steps`, {
    hint: "only an active deployment of a group with a progressive block does; see `drover deployment status`",
  });
}
