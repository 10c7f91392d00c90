import type { Prng } from "#core/base";
import { SECOND_NS, task } from "../region/jobs.ts";
import { oneOf } from "../region/scenario.ts";
import type { JobKind } from "./scenario.ts";

/** Failed tasks are neither restarted nor replaced, so that a region comes to rest even with a broken version. */
const noRetries = { Attempts: 0, Interval: 60 * SECOND_NS, Delay: 5 * SECOND_NS };

const fieldsOfKinds: Readonly<Record<JobKind, object>> = {
  service: {},
  system: {},
  batch: {},
  sysbatch: {},
  periodic: { Type: "batch", Periodic: { Enabled: true, SpecType: "cron", Spec: "*/30 * * * * * *" } },
  parameterized: { Type: "batch", ParameterizedJob: { Payload: "optional" } },
};

/** Returns a new version of a job, as a user would send it. Without regions, it has no `multiregion` block. */
export function drawJob(kind: JobKind, regions: readonly string[], random: Prng, mayBeBroken: boolean): object {
  const isLasting = kind === "service" || kind === "system";
  const isBroken = mayBeBroken && random.below(2) === 0;
  const brokenMeta = (): object | null => (isBroken && random.below(2) === 0 ? { behaviour: "never-start" } : null);
  const Regions = regions.map((Name) => ({
    Name,
    Count: kind === "service" ? oneOf([1, 1, 2], random) : 1,
    Meta: brokenMeta(),
  }));
  const Strategy = {
    MaxParallel: oneOf([0, 1, 1, 1, 2], random),
    OnFailure: oneOf(["", "fail_all", "fail_local"], random),
  };
  const group = {
    Name: "main",
    Count: regions.length > 0 ? 0 : 1,
    RestartPolicy: { ...noRetries, Mode: "fail" },
    ...(!kind.startsWith("sys") && { ReschedulePolicy: { ...noRetries, Unlimited: false, DelayFunction: "constant" } }),
    ...(isLasting && { Update: drawUpdate(kind, random) }),
    Tasks: [task(isLasting ? "serve" : "finish", 50, random.next())],
  };
  const placement = regions.length > 0 ? { Multiregion: { Strategy, Regions } } : { Meta: brokenMeta() };
  return { ID: kind, Type: kind, ...fieldsOfKinds[kind], ...placement, TaskGroups: [group] };
}

function drawUpdate(kind: JobKind, random: Prng): object {
  const MaxParallel = oneOf([0, 1, 1, 1, 1, 2, 2, 2], random);
  const Canary = kind === "service" && MaxParallel > 0 && random.below(4) === 0 ? 1 : 0;
  return {
    MaxParallel,
    MinHealthyTime: SECOND_NS / 2,
    HealthyDeadline: 2 * SECOND_NS,
    ProgressDeadline: 3 * SECOND_NS,
    Stagger: SECOND_NS,
    Canary,
    AutoPromote: Canary > 0 && random.below(2) === 0,
    AutoRevert: random.below(2) === 0,
  };
}

/** Returns some of the regions in a random order. Most jobs run in most regions. */
export function drawRegions(names: readonly string[], random: Prng): string[] {
  const left = [...names];
  const shuffled = names.flatMap(() => left.splice(random.below(left.length), 1));
  return shuffled.filter((_, at) => at === 0 || random.below(5) > 0);
}
