import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmdirSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { ExecRequest, ExecSession, TaskMount } from "#client/driver/contract";
import { exec } from "#client/driver/exec";
import { rawExec } from "#client/driver/raw-exec";
import { canIsolate, DriverHarness, limitChecks } from "#test/isolation";
import { until } from "#test/support";

const suite = describe.skipIf(!canIsolate());
let harness: DriverHarness;
beforeAll(() => void (harness = new DriverHarness()));
afterAll(() => harness.close());

async function outputOf(...args: Parameters<DriverHarness["run"]>): Promise<string> {
  return (await harness.run(...args)).output;
}

function volume(taskPath: string, isReadOnly = false): TaskMount {
  const hostPath = mkdtempSync(join(harness.folder, "volume-"));
  chmodSync(hostPath, 0o777);
  return { hostPath, taskPath, isReadOnly, propagation: "private" };
}

async function session(
  runId: string,
  script: string,
  terminal?: ExecRequest["terminal"],
  signal = new AbortController().signal,
): Promise<ExecSession> {
  const started = await harness.exec.exec?.(runId, { command: ["sh", "-c", script], terminal }, signal);
  if (!started?.ok) throw new Error(started?.failure.message);
  return started.value;
}

suite("limits", () => {
  test.each([...limitChecks])("%s", (_name, check) => check(harness));

  test("the smallest task that a job may ask for starts", async () => {
    expect(await outputOf("echo small", { resources: { cpuMhz: 1, memoryMb: 10, memoryMaxMb: 0 } })).toBe("small\n");
  });
});

suite("privileges", () => {
  test("a task runs as nobody, in its own namespaces, with a filter and without inherited descriptors (CVE-2019-12618, CVE-2021-3283, CVE-2021-32575)", async () => {
    const links = ["pid", "ipc", "mnt", "uts"].map((kind) => `/proc/self/ns/${kind}`);
    const output = await outputOf(`id -un; ls /proc/$$/fd; readlink ${links.join(" ")}; cat /proc/self/status`);
    expect(output).toMatch(/^nobody\n0\n1\n2\npid:.*\nipc:.*\nmnt:.*\nuts:/);
    for (const link of links) expect(output).not.toContain(readlinkSync(link));
    expect(output).toMatch(/CapEff:\t0+400\nCapBnd:\t0+400\n.*\nNoNewPrivs:\t1\nSeccomp:\t2/);
  });

  test.each([
    ["unshare --user true", "not permitted"],
    ["touch /usr/drover-probe", "Read-only"],
    ["echo 1 >/proc/sys/kernel/domainname", /Read-only|denied/],
    ["mkdir /sys/fs/cgroup/mine", /Read-only|denied/],
    ["mknod /local/disk b 8 0", "not permitted"],
    ["test -r /etc/shadow || echo unreadable", "unreadable"],
    ["ls /home", "No such file"],
    ["echo 0 >/proc/1/fd/3", "denied"],
  ])("%s fails", async (script, message) => expect(await outputOf(script)).toMatch(message));

  test.each([
    [{ user: "root" }, 'running as user "root" is disallowed'],
    [{ user: "0" }, 'running as user "root" is disallowed'],
    [{ config: { cap_add: ["CAP_SETUID"] } }, "does not allow the following capabilities: setuid"],
    [{ config: { cap_drop: ["flying"] } }, 'no capability "flying"'],
    [{ config: { pid_mode: "host" } }, "allow_host_modes"],
    [{ config: { command: "missing" } }, 'binary "missing" could not be found'],
  ])("%j is refused", (more, message) => expect(harness.run("true", more)).rejects.toThrow(message));

  test("the operator can allow more, and deny users by number", async () => {
    const options = { allow_caps: ["all"], denied_host_uids: "1-5, 100" };
    const driver = harness.driver(exec, options, { clientOptions: { "user.denylist": "" } });
    const config = { cap_drop: ["all"], cap_add: ["net_raw"] };
    expect(await outputOf("id -u; grep CapEff /proc/self/status", { user: "root", config }, driver)).toMatch(
      /^0\nCapEff:\t0+2000\n/,
    );
    await expect(harness.run("true", { user: "daemon" }, driver)).rejects.toThrow("denied_host_uids");
  });

  test("the environment variables of a job reach no process outside the container", async () => {
    const outside = mkdtempSync(join(harness.folder, "outside-"));
    await harness.run("true", { env: { LD_DEBUG: "libs", LD_DEBUG_OUTPUT: join(outside, "trace") } });
    expect(await outputOf(`ls ${outside}`, {}, harness.driver(rawExec))).toBe("");
  });
});

suite("files", () => {
  test("a task writes to its folders and volumes, and the node sees none of its mounts", async () => {
    const [data, fixed] = [volume("data"), volume("/srv/fixed", true)];
    const script =
      "touch /a /local/a /tmp/a /secrets/a /alloc/data/a /data/a /srv/fixed/a 2>/dev/stdout; exec sleep 1000";
    const request = harness.request(script, { mounts: [data, fixed] });
    const task = await harness.start(request);
    await task.printed("\n");
    expect(task.output()).toMatch(/^touch: .*fixed.*Read-only file system\n$/);
    for (const folder of [data.hostPath, join(request.allocDirectory, "data")])
      expect(existsSync(join(folder, "a"))).toBe(true);
    expect(readFileSync("/proc/self/mountinfo", "utf8")).not.toContain(harness.folder);
  });

  test.each(["dev", "proc", "usr", "data"])("a link in place of /%s is refused", async (name) => {
    const request = harness.request("true", { mounts: [volume("/data/inner")] });
    symlinkSync("local", join(request.taskDirectory, name));
    await expect(harness.start(request)).rejects.toThrow("symbolic link");
  });

  test("a volume cannot replace /proc, follow a link, or create a folder on the node", async () => {
    await expect(harness.run("true", { mounts: [volume("/x/../proc")] })).rejects.toThrow("nothing can be mounted");
    await expect(harness.run("true", { mounts: [volume("/etc/os-release")] })).rejects.toThrow("symbolic link");
    await expect(harness.run("true", { mounts: [volume("/etc/drover-probe")] })).rejects.toThrow("read-only");
  });

  test("chroot_env replaces the default folders, and never shows other allocations", async () => {
    const chrootEnv = { "/bin/sh": "/bin/sh", [join(harness.folder, "allocs")]: "/node" };
    const output = await outputOf("echo /bin/* /etc/* /node/*", {}, harness.driver(exec, {}, { chrootEnv }));
    expect(output).toBe("/bin/sh /etc/* /node/*\n");
  });

  test.each([exec, rawExec])("$name runs a downloaded program that is not executable yet", async (plugin) => {
    const request = harness.request("", { config: { command: "tool" } });
    writeFileSync(join(request.taskDirectory, "local/tool"), "#!/bin/sh\nexit 3\n");
    expect(await (await harness.start(request, harness.driver(plugin))).exited).toMatchObject({ code: 3 });
  });
});

suite("paths that a job chooses", () => {
  test("work_dir applies to the task and its commands, but runc never enters it", async () => {
    const task = await harness.start(harness.request("pwd; exec sleep 1000", { config: { work_dir: "/local/new" } }));
    await task.printed("/local/new\n");
    expect(await text((await session(task.runId, "readlink /proc/self/cwd /proc/1/cwd")).stdout)).toBe(
      "/local/new\n/\n",
    );
  });

  test("volumes can be mounted in /alloc and in each other", async () => {
    const [outer, inner] = [volume("/alloc/data/outer"), volume("/alloc/data/outer/inner", true)];
    expect(await outputOf("cd /alloc/data/outer; touch a inner/a", { mounts: [inner, outer] })).toMatch(
      /^touch: .*inner.*Read-only file system\n$/,
    );
    expect(existsSync(join(outer.hostPath, "a"))).toBe(true);
  });

  test("another task cannot redirect a volume after its destination was checked", async () => {
    const request = harness.request("true", { mounts: [volume("/alloc/data")] });
    const starting = harness.start(request);
    rmdirSync(join(request.allocDirectory, "data"));
    symlinkSync("../local", join(request.allocDirectory, "data"));
    await expect(starting).rejects.toThrow("cannot mount /alloc/data, because");
  });

  test("another task that has a descriptor of the root cannot move the prepared mount points", async () => {
    const file = { ...volume("/tmp/conf/file", true), hostPath: "/etc/passwd" };
    const request = harness.request("touch /own /tmp/own", { mounts: [volume("/data"), volume("/local/deep"), file] });
    await (await harness.start(request)).exited;
    const cwd = request.taskDirectory;
    const { uid, gid } = statSync(join(cwd, "own"));
    const paths = "dev proc sys etc usr alloc private data tmp/conf/file tmp/conf tmp/own tmp own local".split(" ");
    const movable = paths.filter((path) => spawnSync("mv", [path, `${path}.old`], { cwd, uid, gid }).status === 0);
    expect(movable).toEqual(["tmp/own", "own", "local"]);
  });

  test("a single file is not mounted in /secrets if other users can enter the allocation's folder", async () => {
    const request = harness.request("true", { mounts: [{ ...volume("/secrets/ca", true), hostPath: "/etc/passwd" }] });
    chmodSync(join(request.taskDirectory, ".."), 0o711);
    await expect(harness.start(request)).rejects.toThrow("would open /secrets");
  });

  test("a forged /etc/group gives the task no other group", async () => {
    const etc = volume("/etc");
    writeFileSync(join(etc.hostPath, "group"), "65534:x:42:\n");
    expect(await outputOf("id -G", { mounts: [etc] })).toBe("65534\n");
  });

  test("a volume may not cover /etc/group if the user has several groups", async ({ skip }) => {
    const user = /^(?:[^:\n]*:){3}(?!root\b)([^,\n]+)/m.exec(readFileSync("/etc/group", "utf8"))?.[1];
    if (user === undefined) return skip("no user of this machine has several groups");
    await expect(harness.run("true", { user, mounts: [volume("/etc")] })).rejects.toThrow("must not cover /etc/group");
  });

  test("the errors of runc are explained", async () => {
    const network = { namespacePath: "/missing", hostname: "", hostsFile: undefined, resolvFile: undefined };
    const cases: [object, string][] = [
      [{ mounts: [volume("/etc/drover-probe")] }, "would have to be created in a read-only folder"],
      [{ mounts: [volume("/etc/passwd")] }, "cannot mount /etc/passwd, because a file and a folder"],
      [{ mounts: [{ ...volume("/data"), hostPath: "/missing" }] }, "cannot mount /missing, because it does not exist"],
      [{ cores: [1000] }, "the cores of the task are not available"],
      [{ network }, "the network of the group no longer exists"],
    ];
    await Promise.all(cases.map(([more, message]) => expect(harness.run("true", more)).rejects.toThrow(message)));
  });

  test.each([7, 8])("work_dir does not lead to descriptor %i of runc (CVE-2024-21626)", async (descriptor) => {
    const config = { work_dir: `/proc/self/fd/${descriptor}` };
    expect(await outputOf("echo escaped", { config })).toMatch(/^drover: .*cd.*\n$/);
  });
});

suite("running tasks", () => {
  test.each([
    ["SIGINT", 2],
    ["SIGTERM", 15],
    ["SIGKILL", 9],
  ])("%s kills a task that has no handler", async (name, signal) => {
    const task = await harness.start(harness.request("(sleep 1000 &); echo ready; exec sleep 1000"));
    await task.printed("ready");
    await harness.exec.signal(task.runId, name);
    expect(await task.exited).toEqual({ code: 128 + signal, signal, oomKilled: false });
    expect(task.output()).toBe("ready\n");
  });

  test("a raw_exec task inherits no signal settings, and an argument with a NUL byte is refused", async () => {
    const driver = harness.driver(rawExec);
    expect(await outputOf("exec cat /proc/self/status", {}, driver)).toMatch(/SigBlk:\t0+\nSigIgn:\t0+\n/);
    await expect(harness.run("true\0; false", {}, driver)).rejects.toThrow(/null|NUL/);
  });

  test("exec and raw_exec join the network of the group", async ({ onTestFinished }) => {
    const holder = spawn("unshare", ["--net", "sh", "-c", "echo; exec cat"]);
    onTestFinished(() => void holder.kill());
    await once(holder.stdout, "data");
    const [namespacePath, file] = [`/proc/${holder.pid}/ns/net`, join(harness.folder, "hosts")];
    writeFileSync(file, "# ours\n");
    const network = { namespacePath, hostname: "web", hostsFile: file, resolvFile: file };
    for (const driver of [harness.exec, harness.driver(rawExec)])
      expect(await outputOf("readlink /proc/self/ns/net", { network }, driver)).toBe(
        `${readlinkSync(namespacePath)}\n`,
      );
    expect(await outputOf("uname -n; cat /etc/hosts /etc/resolv.conf", { network })).toBe("web\n# ours\n# ours\n");
  });

  test("commands run inside a task, on pipes and on a terminal, and end when they are aborted", async () => {
    const { runId } = await harness.start(harness.request("exec sleep 1000", { env: { WORD: "hello" } }));
    const piped = await session(runId, "cat; echo $WORD $(id -un); grep Seccomp: /proc/self/status >&2; exit 4");
    piped.stdin.end("input\n");
    expect(await Promise.all([text(piped.stdout), text(piped.stderr), piped.exited])).toEqual([
      "input\nhello nobody\n",
      "Seccomp:\t2\n",
      4,
    ]);

    const resized = await session(runId, 'stty size; until [ "$(stty size)" = "40 90" ]; do sleep 0.1; done; exit 5', {
      rows: 30,
      columns: 100,
    });
    expect(String(await once(resized.stdout, "data"))).toContain("30 100");
    resized.resize(40, 90);
    expect(await resized.exited).toBe(5);

    const abort = new AbortController();
    const aborted = await session(runId, "echo $$; exec sleep 1000", undefined, abort.signal);
    const pid = Number(String(await once(aborted.stdout, "data")));
    abort.abort();
    await until(
      "the command has ended",
      async () => (await (await session(runId, `test -e /proc/${pid}/exe`)).exited) === 1,
    );
  });
});
