import { describe, expect, test } from "vitest";
import { rawExecTask, readSettings } from "#core/drivers";
import { withoutDenied } from "./env.ts";

const parseConfig = (config: Record<string, unknown>) => readSettings("raw_exec", rawExecTask, config);

describe("config", () => {
  test("arguments may be strings, numbers or booleans", () => {
    expect(parseConfig({ command: "run", args: ["-p", 80, true], work_dir: "/tmp", oom_score_adj: 500 })).toEqual({
      ok: true,
      value: { command: "run", args: ["-p", "80", "true"], work_dir: "/tmp", oom_score_adj: 500, denied_envvars: [] },
    });
  });

  test.each([
    [{}, "command must be set"],
    [{ command: "x", args: "-v" }, "args must be a list of strings"],
    [{ command: "x", comand: "y" }, 'raw_exec has no setting "comand"; did you mean "command"?'],
    [{ command: "x", image: "y" }, 'raw_exec has no setting "image"'],
    [{ command: "x", work_dir: "relative" }, "work_dir must be an absolute path"],
    [{ command: "x", oom_score_adj: -5 }, "oom_score_adj must be a whole number from 0 to 1000"],
    [{ command: "x", cgroup_v2_override: "a/b" }, "this version does not support config.cgroup_v2_override"],
  ])("%j: %s", (config, message) => {
    expect(parseConfig(config)).toMatchObject({ ok: false, failure: { message } });
  });
});

test("denied variables are removed by pattern", () => {
  const env = { AWS_KEY: "1", AWS_SECRET: "2", PATH: "3", "A.B": "4" };
  expect(withoutDenied(env, ["AWS_*", "A.B"])).toEqual({ PATH: "3" });
  expect(withoutDenied(env, ["A?B", "PAT"])).toEqual(env);
});
