/** Finds the parts of a job that would not work in the target, although its servers would accept the job. */
import { refuseTaskSettings } from "#core/drivers";
import { describeMissing, explainMissing, missingFeatures } from "#core/features";
import { ENVOY_DRIVER, type Job } from "#core/model";

interface Fit {
  readonly obstacles: readonly string[];
  readonly notes: readonly string[];
}

export function fitInDrover(job: Job, drivers: ReadonlySet<string>): Fit {
  const missing = missingFeatures(job, (name) => drivers.has(name));
  const described = (effect: "fails" | "ignored"): string[] =>
    missing
      .filter((each) => each.effect === effect)
      .map((each) => `${describeMissing(each, job.id)}: ${explainMissing(each)}.`);
  const settings = (job.taskGroups ?? [])
    .flatMap(({ tasks }) => tasks ?? [])
    .flatMap(({ name, driver, config }) =>
      refuseTaskSettings(driver, config ?? {}).map(({ message }) => `Task ${JSON.stringify(name)}: ${message}.`),
    );
  return { obstacles: [...described("fails"), ...settings], notes: described("ignored") };
}

/** Nomad ignores fields that it does not know, so it would run such a job without the feature and without a warning. */
export function fitInNomad(job: Job): Fit {
  const groups = job.taskGroups ?? [];
  const tasks = groups.flatMap((group) => group.tasks ?? []);
  const services = groups.flatMap((group) => group.services ?? []);
  const used = [
    groups.some(({ update }) => update?.progressive) && "update.progressive",
    tasks.some(({ vault }) => vault?.onOutage === "stop") && "vault.on_outage",
    tasks.some(({ driver }) => driver === ENVOY_DRIVER) && "the envoy driver",
    services.some(({ connect, provider }) => connect && provider === "nomad") && "the native mesh",
  ].filter((feature) => feature !== false);
  const isScaled = groups.some(({ scaling }) => scaling?.enabled && Object.keys(scaling.policy ?? {}).length > 0);
  return {
    obstacles: used.map((feature) => `It uses ${feature}, which only Drover has. Remove that from the job first.`),
    notes: isScaled ? ["Its scaling policy needs the Nomad Autoscaler in the target."] : [],
  };
}
