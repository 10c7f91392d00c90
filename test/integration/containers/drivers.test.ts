import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync, readlinkSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { orThrow } from "#core/base";
import { BUSYBOX_IMAGE, ContainerDaemon, freeTcpPorts, until } from "#test/support";
import { DriverRig } from "./driver-rig.ts";
import { FaultySocket } from "./faulty-socket.ts";

const kinds = ["docker", "podman"] as const;
const daemons = new Map<string, ContainerDaemon>();
const daemonOf = (kind: string) => daemons.get(kind) as ContainerDaemon;
const isAvailable = kinds.every((kind) => ContainerDaemon.isAvailable(kind));
const withBoth = test.skipIf(!isAvailable).concurrent.each(kinds);

beforeAll(async () => {
  if (isAvailable) await Promise.all(kinds.map(async (kind) => daemons.set(kind, await ContainerDaemon.start(kind))));
});
afterAll(() => Promise.all([...daemons.values()].map((daemon) => daemon.stop())));

withBoth("%s keeps the output and the exit code, and removes the container", async (kind) => {
  using rig = new DriverRig(daemonOf(kind));
  const task = rig.task("printf '%040000d\\n\\nü' 0; echo oops >&2; exit 3");
  expect(await task.run()).toMatchObject({ code: 3, stdout: `${"0".repeat(40_000)}\n\nü`, stderr: "oops\n" });
  expect(await daemonOf(kind).containers(task.request.allocId)).toEqual([]);
  expect(await rig.task("tty; printf end", { tty: true }).run()).toMatchObject({
    stdout: "/dev/pts/0\r\nend",
    stderr: "",
  });
});

withBoth("%s publishes neither a protected port nor that of a listener", async (kind) => {
  using rig = new DriverRig(daemonOf(kind));
  const publish = async (hostPort: number) => {
    const ports = [{ label: "http", hostIp: "127.0.0.1", hostPort, to: 80 }];
    return JSON.stringify(await rig.task("true", { network_mode: "", ports: ["http"] }, { ports }).attempt());
  };
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  expect(await publish((server.address() as AddressInfo).port)).toContain("address already in use");
  expect(await publish(4646)).toContain("it belongs to the agent");
});

withBoth("%s knows that a container has exited before the daemon has said so", async (kind) => {
  using rig = new DriverRig(daemonOf(kind));
  const task = rig.task("until [ -e /local/go ]; do sleep 0.1; done; exit 3");
  const started = await task.attempt();
  assert(started.ok);
  expect(rig.driver.exitTimeMs?.(task.request.runId)).toBeUndefined();
  writeFileSync(join(task.request.taskDirectory, "local/go"), "");
  // A synchronous wait keeps the driver from hearing the daemon, as a suspension of the agent would.
  execFileSync("tail", [`--pid=${started.pid}`, "--sleep-interval=0.05", "--follow", "/dev/null"]);
  expect(rig.driver.exitTimeMs?.(task.request.runId)).toBeDefined();
  expect(await task.ended()).toMatchObject({ code: 3 });
});

withBoth("%s kills a container whose first process waits for a pipe that its child has locked", async (kind) => {
  using rig = new DriverRig(daemonOf(kind));
  // The cat of busybox waits in sendfile(2) for the silent socket.
  const task = rig.task(
    `mkfifo /pipe; exec 7<>/pipe; nc -l -p 7000 -e sh -c 'exec cat >&7' &
    until sleep 0.1; nc 127.0.0.1 7000 -e sleep 900; do :; done &
    while sleep 0.1; do echo >&7; done`,
    { network_mode: "none" },
  );
  const started = await task.attempt();
  assert(started.ok);
  await until("the shell waits for the lock", () =>
    readFileSync(`/proc/${started.pid}/wchan`, "utf8").includes("pipe_write"),
  );
  await rig.driver.signal(task.request.runId, "SIGKILL");
  expect(await task.ended()).toMatchObject({ code: 137 });
});

withBoth("%s applies the settings and limits of a task", async (kind) => {
  using rig = new DriverRig(daemonOf(kind));
  const script = `pwd; id -u; hostname; ulimit -n; grep CapBnd /proc/self/status; strings /proc/1/environ | grep dotted
    touch /local/a /secrets/a /alloc/data/a /scratch/a /a; cd /sys/fs/cgroup
    cat memory.max memory/memory.limit_in_bytes pids.max pids/pids.max cpu.max cpu/cpu.cfs_quota_us 2>/dev/null | cut -d' ' -f1`;
  const config = {
    work_dir: "/etc",
    hostname: "box",
    ulimit: [{ nofile: "100:200", nproc: 1000 }],
    cap_drop: ["all"],
    cap_add: ["kill"],
    readonly_rootfs: true,
    mount: [{ type: "tmpfs", target: "/scratch" }],
    pids_limit: 50,
    cpu_hard_limit: true,
  };
  const { stdout, stderr } = await rig.task(script, config, { user: "1234", env: { "dotted.name": "x" } }).run();
  expect(stdout).toBe("/etc\n1234\nbox\n100\nCapBnd:\t0000000000000020\ndotted.name=x\n67108864\n50\n50000\n");
  expect(stderr).toBe("touch: /a: Read-only file system\n");
});

withBoth("%s enforces the memory limit, and reports a missing program", async (kind) => {
  using rig = new DriverRig(daemonOf(kind));
  const task = await rig
    .task(
      "until [ -e /local/go ]; do sleep 0.1; done; dd if=/dev/zero of=/dev/null bs=200M count=1; code=$?; sleep 1; exit $code",
    )
    .start();
  writeFileSync(join(task.request.taskDirectory, "local/go"), "");
  expect(await task.ended()).toMatchObject({ code: 137, oomKilled: true });
  expect(await rig.task("exit 137").run()).toMatchObject({ code: 137, oomKilled: false });
  const missing = rig.task("", { command: "nothing" });
  expect(await missing.attempt()).toMatchObject({ failure: { recoverable: false } });
  expect(await daemonOf(kind).containers(missing.request.allocId)).toEqual([]);
});

withBoth("%s publishes ports, measures a task and signals it", async (kind) => {
  using rig = new DriverRig(daemonOf(kind));
  const [hostPort] = (await freeTcpPorts(1)) as [number];
  const ports = [{ label: "http", hostIp: "127.0.0.1", hostPort, to: 80 }];
  const script = "trap 'exit 7' HUP; echo hello >/local/index.html; httpd -f -h /local & wait";
  const task = await rig.task(script, { network_mode: "", ports: ["http"] }, { ports }).start();
  const { runId } = task.request;
  const address = rig.driver.address?.(runId);
  for (const place of [`127.0.0.1:${hostPort}`, `${address?.ip}:${address?.ports["http"]}`])
    expect(await (await until(place, () => fetch(`http://${place}`).catch(() => undefined))).text()).toBe("hello\n");
  expect(orThrow(await rig.driver.usage(runId)).rssBytes).toBeGreaterThan(0);
  orThrow(await rig.driver.signal(runId, "SIGHUP"));
  expect(await task.ended()).toMatchObject({ code: 7 });
});

withBoth("%s runs commands with pipes and on a terminal, and kills an abandoned one", async (kind) => {
  using rig = new DriverRig(daemonOf(kind));
  const { request } = await rig.task("sleep 900").start();
  const exec = async (script: string, terminal?: { rows: number; columns: number }, abort = new AbortController()) =>
    orThrow(
      (await rig.driver.exec?.(
        request.runId,
        { command: ["sh", "-c", script], env: { A: "b" }, terminal },
        abort.signal,
      )) ?? assert.fail("the driver cannot run commands"),
    );
  const piped = await exec("wc -c; echo $A >&2; exit 4");
  piped.stdin.end(Buffer.alloc(300_000));
  expect(await Promise.all([text(piped.stdout), text(piped.stderr), piped.exited])).toEqual(["300000\n", "b\n", 4]);

  const abort = new AbortController();
  const shell = await exec("while sleep 0.1; do stty size; done", { rows: 20, columns: 90 }, abort);
  let screen = "";
  shell.stdout.on("data", (chunk: Buffer) => (screen += chunk.toString()));
  await until("the first size", () => screen.includes("20 90"));
  shell.resize(30, 100);
  await until("the second size", () => screen.includes("30 100"));
  abort.abort();
  await shell.exited;
  expect(await text((await exec("ps")).stdout)).not.toContain("stty size;");
});

withBoth("%s mounts files of the allocation, but none of the node (CVE-2020-28348, CVE-2026-14896)", async (kind) => {
  using rig = new DriverRig(daemonOf(kind));
  const volumes = ["local/conf:/etc/conf:ro", "../alloc/data/new:/data"];
  const task = rig.task("cp /etc/conf /data; cat /alloc/data/new/conf; echo >/etc/conf", { volumes });
  writeFileSync(join(task.request.taskDirectory, "local/conf"), "set");
  expect(await task.run()).toMatchObject({ stdout: "set", code: 1 });
  expect(readFileSync("/proc/self/mounts", "utf8")).not.toContain(rig.folder);
  for (const source of [
    "/etc",
    ".",
    "..",
    "../other/local",
    "private",
    "local/link",
    "local/link/ssl",
    "../alloc/link",
  ]) {
    const hostile = rig.task("true", { volumes: [`${source}:/x`] });
    for (const link of ["local/link", "../alloc/link"]) symlinkSync("/etc", join(hostile.request.taskDirectory, link));
    expect(await hostile.attempt(), source).toMatchObject({
      failure: { message: expect.stringContaining("cannot mount") as string },
    });
  }
  using open = new DriverRig(daemonOf(kind), { volumes: { enabled: true } });
  const mount = [
    { type: "bind", source: task.request.taskDirectory, target: "/x" },
    { source: "named", target: "/named" },
  ];
  expect(await open.task("cat /x/local/conf; ls -d /named", { mount }).run()).toMatchObject({ stdout: "set/named\n" });
});

withBoth("%s gives a task no empty files if it does not see the agent's mounts", async (kind) => {
  // Without the mounts, the folders look as they do from another mount namespace.
  using socket = new FaultySocket(daemonOf(kind), "/containers/create", () => {
    const paths = readFileSync("/proc/self/mounts", "utf8").split(" ");
    execFileSync("umount", paths.filter((path) => path.startsWith(rig.folder)).reverse());
  });
  using rig = new DriverRig(daemonOf(kind), { endpoint: socket.endpoint });
  const task = rig.task("true", { volumes: ["local/data:/data"] });
  expect(JSON.stringify(await task.attempt())).toContain("the daemon does not see the agent's mounts");
});

withBoth("%s removes dangling containers of its own node only", async (kind) => {
  const daemon = daemonOf(kind);
  using rig = new DriverRig(daemon);
  const create = (name: string) =>
    daemon.command("create", "--name", name, `--label=drover.owner=${name}-${kind}`, BUSYBOX_IMAGE);
  await Promise.all([create(rig.nodeId), create("foreign")]);
  await rig.driver.release("unknown");
  await until("the container is gone", async () => (await daemon.containers(rig.nodeId)).length === 0);
  expect(await daemon.containers("foreign")).toHaveLength(1);
});

describe.skipIf(!isAvailable).concurrent.each(kinds)("%s runs a task exactly once", (kind) => {
  const script = "echo ran >>/local/runs; cat /local/runs; exit 3";

  test.each([
    ["loses the answer", "/create"],
    ["loses the request", "/start"],
    ["loses the answer", "/start"],
  ] as const)("if the connection %s of %s", async (fault, path) => {
    using socket = new FaultySocket(daemonOf(kind), path, fault);
    using rig = new DriverRig(daemonOf(kind), { endpoint: socket.endpoint });
    expect(await rig.task(script).run()).toMatchObject({ code: 3, stdout: "ran\n" });
    expect(socket.hasStruck).toBe(true);
  });

  test("if the agent is replaced while the container is starting", async () => {
    using socket = new FaultySocket(daemonOf(kind), "/start", "holds the request");
    using rig = new DriverRig(daemonOf(kind), { endpoint: socket.endpoint });
    const [task, stopped] = [rig.task(script), new AbortController()];
    void task.attempt(stopped.signal);
    await until("the start is under way", () => socket.hasStruck);
    stopped.abort();
    rig.restart(daemonOf(kind));
    await task.recoverWith(rig.driver);
    expect(await task.ended()).toMatchObject({ code: 3, stdout: "ran\n" });
  });
});

describe.skipIf(!isAvailable).concurrent("with dockerd", () => {
  test("tasks of both drivers join the network of a pause container", async () => {
    using rig = new DriverRig(daemonOf("docker"));
    using other = new DriverRig(daemonOf("podman"));
    const allocId = randomUUID();
    const { groupNetwork } = rig.driver;
    assert.ok(groupNetwork);
    const create = async () => orThrow(await groupNetwork.create(allocId, "shop", new AbortController().signal));
    const { namespacePath } = await create();
    expect(await create()).toEqual({ namespacePath });
    const network = { namespacePath, hostname: "shop", hostsFile: undefined, resolvFile: undefined };
    for (const each of [rig, other]) {
      const task = each.task("hostname; readlink /proc/self/ns/net", { network_mode: "" }, { allocId, network });
      expect((await task.run()).stdout).toBe(`shop\n${readlinkSync(namespacePath)}\n`);
    }
    orThrow(await groupNetwork.remove(allocId));
    expect(await daemonOf("docker").containers(allocId)).toEqual([]);
  });

  test.each(["../alloc/data", "local/data"])(
    "a link that replaces %s after its check is not mounted (CVE-2026-14896)",
    async (source) => {
      using socket = new FaultySocket(daemonOf("docker"), "/containers/create", () => {
        renameSync(data, `${data}.old`);
        symlinkSync("/etc", data);
      });
      using rig = new DriverRig(daemonOf("docker"), { endpoint: socket.endpoint });
      const task = rig.task("ls /data", { volumes: [`${source}:/data`] });
      const data = join(task.request.taskDirectory, source);
      mkdirSync(join(data, "own"), { recursive: true });
      expect([(await task.run()).stdout, readlinkSync(data)]).toEqual(["own\n", "/etc"]);
    },
  );

  test("the process of a container stays in sight while the daemon is away", async ({ onTestFinished }) => {
    const daemon = await ContainerDaemon.start("docker");
    onTestFinished(() => daemon.stop());
    using rig = new DriverRig(daemon);
    const task = await rig.task("until [ -e /local/go ]; do sleep 0.1; done").start();
    const { runId, taskDirectory } = task.request;
    const processes = rig.driver.processesOf?.(runId);
    assert(processes);
    await daemon.kill("SIGTERM");
    expect(await rig.driver.confirm?.(runId)).toMatchObject({ failure: { code: "unavailable" } });
    expect(rig.driver.processesOf?.(runId)).toEqual(processes);
    rig.restart(daemon);
    await task.recoverWith(rig.driver);
    expect([rig.driver.processesOf?.(runId), rig.driver.exitTimeMs?.(runId)]).toEqual([processes, undefined]);
    writeFileSync(join(taskDirectory, "local/go"), "");
    await until("the driver sees the exit", () => rig.driver.exitTimeMs?.(runId));
    await daemon.resume();
    expect(await task.ended()).toMatchObject({ code: 0 });
  });

  const OBEDIENT = "trap 'exit 0' TERM; trap 'echo hup' HUP; echo up; until [ -e /local/go ]; do sleep 0.1; done";
  const startObedient = async (rig: DriverRig) => {
    const task = await rig.task(OBEDIENT).start();
    await until("the traps are set", () => task.log("stdout") === "up\n");
    return task;
  };

  test("a shutdown of the daemon interrupts a task, even if the agent restarts too", async ({ onTestFinished }) => {
    const daemon = await ContainerDaemon.start("docker", { liveRestore: false });
    onTestFinished(() => daemon.stop());
    using rig = new DriverRig(daemon);
    const task = await startObedient(rig);
    await daemon.kill("SIGTERM");
    rig.restart(daemon);
    await daemon.resume();
    await task.recoverWith(rig.driver);
    expect(await task.ended()).toMatchObject({ code: 0, isInterrupted: true });
  });

  test("an agent takes over an exited container without waiting for the daemon", async ({ onTestFinished }) => {
    const daemon = await ContainerDaemon.start("docker", { liveRestore: false });
    onTestFinished(() => daemon.stop());
    using rig = new DriverRig(daemon);
    const task = await startObedient(rig);
    await daemon.kill("SIGTERM");
    rig.restart(daemon);
    await task.recoverWith(rig.driver);
    expect(rig.driver.exitTimeMs?.(task.request.runId)).toBeDefined();
    await daemon.resume();
    expect(await task.ended()).toMatchObject({ code: 0, isInterrupted: true });
  });

  test.each(["runs", "is down"])("`docker stop` interrupts a task while its agent %s", async (agent) => {
    const daemon = daemonOf("docker");
    using rig = new DriverRig(daemon);
    const task = await startObedient(rig);
    if (agent === "is down") rig.restart(daemon);
    await daemon.command("stop", ...(await daemon.containers(task.request.allocId)));
    if (agent === "is down") await task.recoverWith(rig.driver);
    expect(await task.ended()).toMatchObject({ code: 0, isInterrupted: true });
  });

  test("signals do not interrupt a task that finishes its work", async () => {
    const daemon = daemonOf("docker");
    using rig = new DriverRig(daemon);
    const task = await startObedient(rig);
    await daemon.command("kill", "--signal=HUP", ...(await daemon.containers(task.request.allocId)));
    orThrow(await rig.driver.signal(task.request.runId, "SIGTERM"));
    const { code, isInterrupted } = await task.ended();
    expect([code, isInterrupted]).toEqual([0, undefined]);
  });

  test("output is not written to a device that a task has put in the place of its log", async () => {
    using rig = new DriverRig(daemonOf("docker"));
    const task = rig.task("cd /alloc/logs; until [ -e main.stdout.0 ]; do sleep 0.1; done; mknod main.stdout.1 c 1 3");
    await task.run();
    expect(task.notices).toEqual(["failed to copy the end of stdout: main.stdout.1 is not a regular file"]);
  });

  test("the health check of an image becomes an event", async () => {
    using rig = new DriverRig(daemonOf("docker"));
    await daemonOf("docker").importImage("sick:1", "HEALTHCHECK --interval=1s --retries=1 CMD echo no database; false");
    const task = await rig.task("sleep 900", { image: "sick:1" }).start();
    expect(await until("an event", () => task.notices[0])).toBe("The container is unhealthy: no database");
    await rig.driver.release(task.request.runId);
  });
});
