import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { findUser } from "#client/process";
import { binaryCandidates, findBinary } from "./binary.ts";
import { becomeUser } from "./user.ts";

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

  test("a long PATH and a long command do not multiply", () => {
    const path = Array.from({ length: 5000 }, (_, index) => `/${index}`).join(":");
    const count = (length: number) =>
      binaryCandidates({ command: "x".repeat(length), taskDirectory: "/", path }).length;
    expect([count(10), count(5000)]).toEqual([514, 2]);
  });

  test("a folder on the PATH that cannot be searched is not blamed for a missing command", () => {
    // A loop of links also stops root, which may search every real folder.
    rmSync(join(folder, "path"), { recursive: true });
    symlinkSync("path", join(folder, "path"));
    expect(find("nothing")).toMatchObject({ failure: { message: 'binary "nothing" could not be found' } });
    expect(JSON.stringify(find("echo hi"))).toContain("its arguments in args");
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

test("users are found by name or number, and only root can become another user", () => {
  const root = findUser("root");
  expect(root).toEqual({ ok: true, value: { name: "root", uid: 0, gid: 0 } });
  expect(findUser("0")).toEqual(root);
  expect(findUser("no-such-user")).toMatchObject({ failure: { message: 'unknown user "no-such-user"' } });
  const nobody = { name: "nobody", uid: 65534, gid: 65534 };
  expect(becomeUser(nobody, 65534)).toEqual({ ok: true, value: [] });
  expect(becomeUser(nobody, 1000).ok).toBe(false);
});
