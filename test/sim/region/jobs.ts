import type { Prng } from "#core/base";
import type { Job, Node, TaskGroup } from "#core/model";
import { oneOf } from "./scenario.ts";

export const SECOND_NS = 1e9;
export const NODE_MHZ = 4000;
export const PERIOD_SECONDS = 10;
export const lastingJobs = ["web", "api", "store", "agent"] as const;

/** The command of a task tells the simulated node how the task behaves. The meta of a region can override it. */
type Behaviour = "serve" | "ignore-signals" | "never-start" | "finish";

/** Returns a new version of a service or system job, as a user would send it. */
export function lastingJob(id: string, random: Prng, mayBeBroken: boolean): object {
  const isBroken = mayBeBroken && random.below(8) === 0;
  const behaviour = isBroken ? "never-start" : oneOf<Behaviour>(["serve", "serve", "ignore-signals"], random);
  const canary = id === "web" ? random.below(2) : 0;
  const Update = {
    MaxParallel: 1 + random.below(2),
    MinHealthyTime: SECOND_NS / 2,
    HealthyDeadline: 4 * SECOND_NS,
    ProgressDeadline: 8 * SECOND_NS,
    Stagger: SECOND_NS,
    Canary: canary,
    AutoPromote: canary > 0,
    AutoRevert: random.below(2) === 0,
  };
  const tasks = (cpu: number): object => ({ Update, Tasks: [task(behaviour, cpu, random.below(3))] });
  if (id === "agent") return job(id, "system", tasks(100));
  const service = {
    Count: 1 + random.below(4),
    Migrate: { MinHealthyTime: SECOND_NS / 2, HealthyDeadline: 4 * SECOND_NS },
    ReschedulePolicy: rescheduling,
  };
  if (id === "web") return job(id, "service", { ...service, ...tasks(900) });
  if (id === "api")
    return job(id, "service", {
      ...service,
      ...tasks(300),
      Networks: [{ ReservedPorts: [{ Label: "http", Value: 80 }] }],
    });
  const Constraints = [{ LTarget: "${meta.disk}", Operand: "=", RTarget: "ssd" }];
  const Disconnect = { LostAfter: 6 * SECOND_NS, Replace: random.below(3) > 0 };
  return job(id, "service", { ...service, ...tasks(1700), Constraints, Disconnect });
}

export function batchJob(id: string, count: number, cpu: number): object {
  return job(id, "batch", { Count: count, ReschedulePolicy: rescheduling, Tasks: [task("finish", cpu, 0)] });
}

export function periodicJob(): object {
  return {
    ...batchJob("report", 1, 50),
    Periodic: { Enabled: true, SpecType: "cron", Spec: `*/${PERIOD_SECONDS} * * * * * *` },
  };
}

export function onlyGroup({ taskGroups }: Job): TaskGroup {
  return taskGroups?.[0] as TaskGroup;
}

export function behaviourOf(version: Job): Behaviour {
  return (version.meta?.["behaviour"] ?? onlyGroup(version).tasks?.[0]?.config?.["command"]) as Behaviour;
}

/**
 * Returns the reason why a node cannot run allocations of these jobs together, or undefined if it can. This check is
 * independent of the scheduler's code.
 */
export function misfit(node: Node, jobs: readonly Job[]): string | undefined {
  const groups = jobs.map(onlyGroup);
  const cpu = groups.reduce((sum, { tasks }) => sum + (tasks?.[0]?.resources?.cpu ?? 0), 0);
  if (cpu > NODE_MHZ) return `${cpu} of ${NODE_MHZ} MHz are used`;
  if (groups.filter(({ networks }) => networks?.length).length > 1) return "port 80 is used twice";
  if (jobs.filter(({ type }) => type === "system").length > 1) return "a system job runs twice";
  return node.meta?.["disk"] !== "ssd" && jobs.some(({ id }) => id === "store")
    ? "a constraint is violated"
    : undefined;
}

const rescheduling = { Unlimited: true, Attempts: 0, Interval: 0, Delay: 5 * SECOND_NS, DelayFunction: "constant" };

function job(ID: string, Type: string, group: object): object {
  const RestartPolicy = {
    Attempts: Type === "batch" ? 0 : 1,
    Interval: 5 * SECOND_NS,
    Delay: SECOND_NS / 4,
    Mode: Type === "system" ? "delay" : "fail",
  };
  return { ID, Type, TaskGroups: [{ Name: "main", RestartPolicy, ...group }] };
}

export function task(command: Behaviour, CPU: number, release: number): object {
  const Config = { command, args: [String(release)] };
  return { Name: "main", Driver: "raw_exec", Config, KillTimeout: SECOND_NS, Resources: { CPU, MemoryMB: 64 } };
}
