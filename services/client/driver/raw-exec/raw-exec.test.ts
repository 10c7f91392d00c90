import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { rawExecTask, readSettings } from "#core/drivers";
import { findUser } from "#client/process";
import { findBinary } from "./binary.ts";
import { withoutDenied } from "./env.ts";
import { becomeUser } from "./user.ts";

const parseConfig = (config: Record<string, unknown>) => readSettings("raw_exec", rawExecTask, config);

describe("config", () => {
  test("arguments may be texts, numbers or booleans", () => {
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

describe("binary", () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "drover-binary-"));
    for (const name of ["task/local", "path"]) mkdirSync(join(folder, name), { recursive: true });
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const put = (name: string, mode: number): string => {
    const path = join(folder, name);
    writeFileSync(path, "#!/bin/sh\n");
    chmodSync(path, mode);
    return path;
  };
  const find = (command: string, uid = 0) =>
    findBinary({ command, taskDirectory: join(folder, "task"), path: `${join(folder, "path")}:/usr/bin:/bin`, uid });

  test("the files of the task take precedence over the PATH", () => {
    const onPath = put("path/tool", 0o755);
    expect(find("tool")).toEqual({ ok: true, value: onPath });
    const inRoot = put("task/tool", 0o755);
    expect(find("tool")).toEqual({ ok: true, value: inRoot });
    const inLocal = put("task/local/tool", 0o755);
    expect(find("tool")).toEqual({ ok: true, value: inLocal });
    expect(find("local/tool")).toEqual({ ok: true, value: inLocal });
  });

  test("the error says whether a command is missing or may not be executed", () => {
    const plain = put("path/plain", 0o644);
    const others = put("path/others", 0o070);
    expect(find("nothing")).toMatchObject({ failure: { message: 'binary "nothing" could not be found' } });
    expect(find("./nothing")).toMatchObject({
      failure: { message: expect.stringContaining("in the task's directory; write an absolute path") as string },
    });
    expect(find(plain)).toMatchObject({
      failure: { message: `binary "${plain}" has no execute permission (mode 0644)` },
    });
    expect(find(join(folder, "path"))).toMatchObject({
      failure: { message: expect.stringContaining("is a directory") as string },
    });
    for (const name of ["x".repeat(300), "a\0b"])
      expect(find(name)).toMatchObject({
        failure: { message: expect.stringContaining("cannot be examined") as string },
      });
    expect(find(others).ok).toBe(true);
    expect(find(others, process.getuid?.() ?? 0).ok).toBe(process.getuid?.() === 0);
  });
});

test("denied variables are removed by pattern", () => {
  const env = { AWS_KEY: "1", AWS_SECRET: "2", PATH: "3", "A.B": "4" };
  expect(withoutDenied(env, ["AWS_*", "A.B"])).toEqual({ PATH: "3" });
  expect(withoutDenied(env, ["A?B", "PAT"])).toEqual(env);
});

test("users are found by name or number, and only root can become another user", () => {
  const root = findUser("root");
  expect(root).toEqual({ ok: true, value: { name: "root", uid: 0, gid: 0 } });
  expect(findUser("0")).toEqual(root);
  expect(findUser("no-such-user")).toMatchObject({ failure: { message: 'unknown user "no-such-user"' } });
  const nobody = { name: "nobody", uid: 65534, gid: 65534 };
  expect(becomeUser(nobody, 65534)).toEqual({ ok: true, value: [] });
  expect(becomeUser(nobody, 1000).ok).toBe(false);
});
