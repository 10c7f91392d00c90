import { setting } from "./settings.ts";

/** The `config` block of a raw_exec task. */
export const rawExecTask = {
  command: setting.required(setting.text()),
  args: setting.texts(),
  work_dir: setting.absolutePath(),
  oom_score_adj: setting.integer(undefined, 0, 1000),
  denied_envvars: setting.texts(),
  cgroup_v1_override: setting.unsupported,
  cgroup_v2_override: setting.unsupported,
};

/** The `config` block in `plugin "raw_exec"`. */
export const rawExecPlugin = {
  /** The driver is off by default, because its commands are not confined. */
  enabled: setting.bool(),
  denied_envvars: setting.texts(),
  /** Runs tasks without a control group. A process that leaves its task's process group then outlives the task. */
  no_cgroups: setting.bool(),
};
