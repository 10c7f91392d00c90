import { type AutoscalerSettings, readPolicy, type Standing } from "#core/autoscaler";
import type { Clock } from "#core/base";
import type { ScalingStatus } from "#core/model";
import { type ChangeSet, type JobScalingPolicy, rowKey, type Store } from "#core/store";
import { NamespacePace } from "./pace.ts";
import { PolicyRun } from "./policy-run.ts";
import type { AutoscalerPorts } from "./ports.ts";
import { eventsOf, rivalIn } from "./situation.ts";
import { Sources } from "./sources.ts";

export interface ScalingStatuses {
  /** Returns what the autoscaler does with a policy, or undefined if the policy has no checks. */
  statusOf(store: Store, policy: JobScalingPolicy): ScalingStatus | undefined;
}

interface Followed {
  readonly jobModifyIndex: number;
  readonly runs: ReadonlyMap<string, PolicyRun>;
}

/** Runs the scaling policies of a region during one term of a leader. */
export class Autoscaler implements ScalingStatuses {
  readonly #ports: AutoscalerPorts;
  readonly #sources: Sources;
  readonly #jobs = new Map<string, Followed>();
  readonly #paces = new Map<string, NamespacePace>();

  constructor(ports: AutoscalerPorts) {
    this.#ports = ports;
    this.#sources = new Sources(ports);
    for (const { namespace, target } of ports.store.scalingPolicies.values())
      this.#follow(namespace, target?.["Job"] ?? "");
  }

  changed({ rows }: ChangeSet): void {
    for (const { table, namespace, id } of rows) if (table === "jobs") this.#follow(namespace, id);
  }

  stop(): void {
    for (const { runs } of this.#jobs.values()) for (const run of runs.values()) run.stop();
    this.#jobs.clear();
  }

  statusOf(store: Store, policy: JobScalingPolicy): ScalingStatus | undefined {
    const status = storedStatuses(this.#ports.settings, this.#ports.clock).statusOf(store, policy);
    if (status?.state !== "waiting") return status;
    return { ...status, ...this.#jobs.get(rowKey(status.namespace, status.jobId))?.runs.get(status.group)?.latest };
  }

  /** Starts and stops the runs of a job. A run whose policy is unchanged continues, and keeps what it has measured. */
  #follow(namespace: string, jobId: string): void {
    const key = rowKey(namespace, jobId);
    const [known, job] = [this.#jobs.get(key), this.#ports.store.job(namespace, jobId)];
    const isScaled = job && !job.stop && job.parentId === "" && job.taskGroups?.some(({ scaling }) => scaling);
    if (isScaled ? known?.jobModifyIndex === job.jobModifyIndex : !known) return;
    const runs = new Map<string, PolicyRun>();
    if (isScaled) {
      const pace = this.#paces.get(namespace) ?? new NamespacePace(this.#ports.timers);
      this.#paces.set(namespace, pace);
      const parts = { ports: this.#ports, sources: this.#sources, pace };
      for (const group of job.taskGroups ?? []) {
        const standing = readPolicy(job, group, this.#ports.settings);
        if (standing?.state !== "active") continue;
        const old = known?.runs.get(group.name);
        const isSame = old && JSON.stringify(old.plan) === JSON.stringify(standing.plan);
        runs.set(group.name, isSame ? old : new PolicyRun(parts, job, group.name, standing.plan));
      }
      this.#jobs.set(key, { jobModifyIndex: job.jobModifyIndex, runs });
    } else this.#jobs.delete(key);
    for (const [name, run] of known?.runs ?? []) if (runs.get(name) !== run) run.stop();
  }
}

/** Derives statuses from the state alone. A policy that the region acts on is then `waiting`. */
export function storedStatuses(settings: AutoscalerSettings, clock: Clock): ScalingStatuses {
  return {
    statusOf(store, { id, namespace, target }) {
      const job = store.job(namespace, target?.["Job"] ?? "");
      const group = job?.taskGroups?.find(({ name }) => name === target?.["Group"]);
      const standing = job && group && readPolicy(job, group, settings);
      if (!standing) return undefined;
      const events = eventsOf(store, job, group.name);
      const place = { id, namespace, jobId: job.id, group: group.name, count: group.count };
      return {
        ...place,
        ...stateOf(standing, rivalIn(events, clock.nowMs())),
        evaluateTimeMs: null,
        checks: [],
        events,
      };
    },
  };
}

function stateOf(standing: Standing, rival: string | undefined): Pick<ScalingStatus, "state" | "reason"> {
  if (standing.state !== "active") return { state: standing.state, reason: standing.reason };
  if (rival !== undefined && !standing.plan.insists) return { state: "external", reason: rival };
  return { state: "waiting", reason: "this server has not evaluated the policy yet" };
}
