import { err, ok, type Result } from "#core/base";
import { rawExecPlugin, rawExecTask, type SettingValues } from "#core/drivers";
import {
  type DriverContext,
  type DriverFingerprint,
  driverPlugin,
  healthy,
  type LaunchRequest,
  readTaskConfig,
  undetected,
} from "#client/driver/contract";
import { type RunPlan, SupervisedDriver } from "#client/driver/supervised";
import { isCostlyToDeny, withoutDenied } from "./env.ts";

type RawExecOptions = SettingValues<typeof rawExecPlugin>;

export const rawExec = driverPlugin(
  "raw_exec",
  rawExecPlugin,
  (options, context) => new RawExecDriver(options, context),
);

/** Runs commands as processes of this machine, without isolation. */
class RawExecDriver extends SupervisedDriver {
  readonly name = "raw_exec";
  readonly capabilities = { filesystem: "none", canMount: false } as const;
  readonly #options: RawExecOptions;

  constructor(options: RawExecOptions, context: DriverContext) {
    super(context);
    this.#options = options;
  }

  fingerprint(): Promise<DriverFingerprint> {
    return Promise.resolve(this.#options.enabled ? healthy(this.name) : undetected("disabled"));
  }

  protected plan(request: LaunchRequest): Result<RunPlan> {
    const config = readTaskConfig(this.name, rawExecTask, request.config);
    if (!config.ok) return config;
    if (isCostlyToDeny(request.env, config.value.denied_envvars))
      return err("invalid", "denied_envvars has too many patterns with * for so many variables; use fewer patterns");
    const env = withoutDenied(request.env, [...this.#options.denied_envvars, ...config.value.denied_envvars]);
    const plan = this.planOnHost({ ...request, env }, config.value);
    if (!plan.ok) return plan;
    const cgroup = this.#options.no_cgroups ? undefined : plan.value.cgroup;
    return ok(withOomScore({ ...plan.value, cgroup }, config.value.oom_score_adj));
  }
}

/**
 * Wraps a plan in a shell that sets the OOM score. This happens before the switch to the task's user, because only root
 * may lower a score.
 */
function withOomScore(plan: RunPlan, score: number | undefined): RunPlan {
  if (score === undefined) return plan;
  const args = ["-c", 'echo "$0" >/proc/self/oom_score_adj; exec "$@"', String(score), plan.command, ...plan.args];
  return { ...plan, command: "/bin/sh", args };
}
