/**
 * The catalogue marks the canaries and the baseline of a progressive deployment. They have a check that never passes,
 * so they get no requests by default. Only a proxy that knows the deployment's split ignores the check.
 */

/** The key of an instance's metadata that contains the ID of its deployment. */
export const TRIAL_DEPLOYMENT_KEY = "drover_deployment";
const TRIAL_ROLE_KEY = "drover_trial";
/** The beginning of the check's ID. */
export const TRIAL_CHECK = "drover-trial";

interface OnTrial {
  readonly deploymentId: string;
  readonly trial: { readonly service: string; readonly role: string } | null;
}

/** Returns the additional metadata of the sidecar of a service. */
export function trialMeta({ deploymentId, trial }: OnTrial, service: string): Record<string, string> {
  return trial?.service === service ? { [TRIAL_DEPLOYMENT_KEY]: deploymentId, [TRIAL_ROLE_KEY]: trial.role } : {};
}

/** Whether an instance with this metadata needs the check. */
export function isHiddenByTrial(meta: Readonly<Record<string, string>> | null): boolean {
  return meta?.[TRIAL_ROLE_KEY] === "canary" || meta?.[TRIAL_ROLE_KEY] === "baseline";
}

/** Whether a key of the metadata is one of the marks. */
export function isTrialKey(key: string): boolean {
  return key === TRIAL_DEPLOYMENT_KEY || key === TRIAL_ROLE_KEY;
}
