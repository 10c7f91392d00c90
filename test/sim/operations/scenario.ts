import {
  DisconnectStrategy,
  type Job,
  MigrateStrategy,
  ReschedulePolicy,
  Resources,
  UpdateStrategy,
} from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { Dice } from "../scheduler/dice.ts";

export const NODES = 4;
export const MIN_HEALTHY_MS = 6000;
export const HEALTHY_DEADLINE_MS = 30_000;
export const PROGRESS_DEADLINE_MS = 90_000;

/** The settings that all versions of the job share. */
export interface Settings {
  readonly type: "service" | "system" | "batch" | "sysbatch";
  readonly count: number;
  readonly maxParallel: number;
  readonly canary: number;
  readonly autoPromote: boolean;
  readonly autoRevert: boolean;
  readonly absence: "lost" | "replaced" | "awaited" | "exclusive";
  readonly reconcile: "best_score" | "keep_original" | "keep_replacement" | "longest_running";
  /** The CPU share of an instance in MHz. A node has 4000. */
  readonly cpu: number;
  /** The time that a working program needs to become healthy. With a long one, rollouts outlast missed heartbeats. */
  readonly startupMs: number;
  readonly migratesDisk: boolean;
}

/** The plainest value of each setting. Shrinking tries these. */
export const plainSettings = {
  count: 2,
  maxParallel: 1,
  canary: 0,
  autoPromote: false,
  autoRevert: false,
  absence: "lost",
  reconcile: "best_score",
  cpu: 100,
  startupMs: MIN_HEALTHY_MS,
  migratesDisk: false,
} as const satisfies Partial<Settings>;

/** The settings that differ between versions. A program that `hangs` runs, but never passes its checks. */
export interface Release {
  readonly program: "works" | "fails" | "hangs";
  readonly build: number;
  readonly count: number;
  readonly priority: number;
}

const actions = [
  "release",
  "release broken",
  "change in place",
  "scale",
  "revert",
  "stop job",
  "promote",
  "fail deployment",
  "pause or resume",
  "stop allocation",
  "drain",
  "close node",
  "open node",
  "cut",
  "heal",
  "cut briefly",
  "purge node",
  "crash task",
  "fail task",
  "rival job",
  "collect garbage",
  "change leader",
  "delay plans",
] as const;
export type Action = (typeof actions)[number];

/** The number `choice` selects the node, the allocation or the variant of the action. */
export type Step = readonly [action: Action, choice: number, waitSeconds: number];

export interface Scenario {
  readonly settings: Settings;
  readonly steps: readonly Step[];
}

/** Each scenario uses only some of the actions, so that those meet each other often. */
export function drawScenario(seed: number): Scenario {
  const dice = new Dice(seed);
  const rarity = dice.oneOf(2, 4, 6);
  const used: Action[] = [dice.oneOf("release", "release broken"), ...actions.filter(() => dice.oneIn(rarity))];
  if (dice.oneIn(2)) used.push("cut briefly", "release");
  const steps = Array.from(
    { length: 5 + dice.below(20) },
    (): Step => [dice.oneOf(...used), dice.below(120), dice.oneOf(0, 0, 2, 4, 6, 10, 10, 20, 34, 60)],
  );
  return { settings: drawSettings(dice), steps };
}

function drawSettings(dice: Dice): Settings {
  const cpu = dice.oneOf(100, 1300, 1300, 2500);
  const count = 1 + dice.below(countMax(cpu));
  return {
    type: dice.oneOf("service", "service", "service", "service", "system", "system", "batch", "sysbatch"),
    count,
    maxParallel: dice.oneOf(1, 1, 2),
    canary: dice.oneOf(0, 0, 1, count),
    autoPromote: dice.oneIn(2),
    autoRevert: dice.oneIn(2),
    absence: dice.oneOf("lost", "lost", "replaced", "replaced", "awaited", "exclusive"),
    reconcile: dice.oneOf("best_score", "keep_original", "keep_replacement", "longest_running"),
    cpu,
    startupMs: dice.oneOf(MIN_HEALTHY_MS, 26_000),
    migratesDisk: dice.oneIn(2),
  };
}

/** Returns the highest count for which the nodes also have room for as many canaries. */
export function countMax(cpu: number): number {
  return Math.min(5, (NODES * Math.floor(4000 / cpu)) / 2);
}

export function jobOf(settings: Settings, { program, build, count, priority }: Release): Job {
  const { type, cpu, maxParallel, startupMs, migratesDisk } = settings;
  const isPerNode = type === "system" || type === "sysbatch";
  const resources = empty(Resources, { cpu, memoryMb: 128 });
  const group = sampleGroup({
    count: isPerNode ? Math.min(1, count) : count,
    tasks: [sampleTask({ config: { program, build, startupMs }, resources, killTimeoutNs: 5e9 })],
    update: type === "service" || type === "system" ? updateOf(settings) : null,
    migrate: type === "service" ? empty(MigrateStrategy, { maxParallel, ...healthRules }) : null,
    reschedulePolicy: isPerNode ? null : alwaysReschedule,
    disconnect: disconnectOf(settings),
    ephemeralDisk: { sticky: migratesDisk, migrate: migratesDisk, sizeMb: 300 },
  });
  return sampleJob({ type, priority, taskGroups: [group] });
}

export function releaseOf({ taskGroups, priority }: Job): Release {
  const group = taskGroups?.[0];
  const config = group?.tasks?.[0]?.config as unknown as Release;
  return { program: config.program, build: config.build, count: group?.count ?? 0, priority };
}

const healthRules = { minHealthyTimeNs: MIN_HEALTHY_MS * 1e6, healthyDeadlineNs: HEALTHY_DEADLINE_MS * 1e6 };
const alwaysReschedule = empty(ReschedulePolicy, { unlimited: true, delayNs: 10e9, delayFunction: "constant" });

function updateOf({ type, maxParallel, canary, autoPromote, autoRevert }: Settings): UpdateStrategy {
  return empty(UpdateStrategy, {
    ...healthRules,
    maxParallel,
    canary: type === "system" ? canary * 20 : canary,
    autoPromote: autoPromote && canary > 0,
    autoRevert,
    progressDeadlineNs: PROGRESS_DEADLINE_MS * 1e6,
  });
}

function disconnectOf({ absence, reconcile }: Settings): DisconnectStrategy | null {
  if (absence === "lost") return null;
  const limit = absence === "exclusive" ? { stopOnClientAfterNs: 30e9 } : { lostAfterNs: 100e9 };
  return empty(DisconnectStrategy, { ...limit, replace: absence !== "awaited", reconcile });
}
