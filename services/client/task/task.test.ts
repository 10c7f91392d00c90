import {
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { Job, Node, ParameterizedJobConfig, type Task, TaskArtifact, WorkloadIdentity } from "#core/model";
import { empty } from "#core/schema";
import {
  allocPlaces,
  droppedByShell,
  admitData,
  handOnData,
  interpolate,
  interpolateDeep,
  makeAllocDirectory,
  makeTaskDirectory,
  notActedOn,
  passedOn,
  taskPlaces,
  taskScope,
  writePayload,
} from "#client/task";
import { allocationOf, jobOf, shellTask } from "#test/clients";

const ID = "01234567-89ab-4def-8000-000000000000";
const node = empty(Node, {
  id: "nnnnnnnn",
  name: "one",
  datacenter: "dc1",
  nodeClass: "big",
  nodePool: "default",
  attributes: { "kernel.name": "linux" },
  meta: { rack: "r1" },
});

function scopeOf(task: Task, changeJob: Partial<Job> = {}, hostEnv: Record<string, string> = {}) {
  const job = {
    ...jobOf("web/dispatch-1", "batch", [task], { meta: { level: "group", shared: "group" } }),
    ...changeJob,
  };
  return taskScope({
    allocation: allocationOf(ID, job),
    job,
    group: job.taskGroups![0]!,
    task,
    node,
    region: "global",
    hostEnv,
    directories: { alloc: "/a/alloc", task: "/a/main/local", secrets: "/a/main/secrets" },
  });
}

describe("environment", () => {
  test("the metadata of a job is read once for all its tasks", () => {
    let reads = 0;
    const meta = {
      get key() {
        return String(++reads);
      },
    };
    for (const name of ["one", "two"]) expect(scopeOf(shellTask(name, ""), { meta }).env["NOMAD_META_key"]).toBe("1");
  });

  test("tasks have variables for their identity, resources and directories", () => {
    expect(scopeOf(shellTask("main", "")).env).toMatchObject({
      NOMAD_ALLOC_ID: ID,
      NOMAD_SHORT_ALLOC_ID: "01234567",
      NOMAD_ALLOC_NAME: "web/dispatch-1.web[0]",
      NOMAD_ALLOC_INDEX: "0",
      NOMAD_TASK_NAME: "main",
      NOMAD_GROUP_NAME: "web",
      NOMAD_JOB_ID: "web/dispatch-1",
      NOMAD_NAMESPACE: "default",
      NOMAD_REGION: "global",
      NOMAD_DC: "dc1",
      NOMAD_CPU_LIMIT: "100",
      NOMAD_MEMORY_LIMIT: "64",
      NOMAD_ALLOC_DIR: "/a/alloc",
      NOMAD_TASK_DIR: "/a/main/local",
      NOMAD_SECRETS_DIR: "/a/main/secrets",
    });
  });

  test("ports have variables with their labels, in which invalid characters are replaced", () => {
    const job = jobOf("web", "service", [shellTask("main", "")]);
    const allocation = allocationOf(ID, job);
    const shared = {
      ...allocation.allocatedResources!.shared,
      ports: [{ label: "my-port", value: 23456, to: 8080, hostIp: "::1", ignoreCollision: false }],
    };
    const { env } = taskScope({
      allocation: { ...allocation, allocatedResources: { ...allocation.allocatedResources!, shared } },
      job,
      group: job.taskGroups![0]!,
      task: shellTask("main", ""),
      node,
      region: "global",
      hostEnv: {},
      directories: { alloc: "", task: "", secrets: "" },
    });
    expect(env).toMatchObject({
      NOMAD_IP_my_port: "::1",
      NOMAD_PORT_my_port: "8080",
      NOMAD_ADDR_my_port: "[::1]:23456",
      NOMAD_HOST_PORT_my_port: "23456",
      NOMAD_HOST_ADDR_my_port: "[::1]:23456",
      NOMAD_ALLOC_PORT_my_port: "8080",
    });
  });

  test("metadata of the task takes precedence, appears in two spellings, and includes optional dispatch keys", () => {
    const parameterizedJob = empty(ParameterizedJobConfig, { metaOptional: ["given", "not.given"] });
    const { env } = scopeOf(shellTask("main", "", { meta: { level: "task" } }), {
      meta: { level: "job", given: "yes" },
      parameterizedJob,
    });
    expect(env).toMatchObject({
      NOMAD_META_level: "task",
      NOMAD_META_LEVEL: "task",
      NOMAD_META_shared: "group",
      NOMAD_META_given: "yes",
      NOMAD_META_not_given: "",
    });
  });

  test("values of the job take precedence over those of the agent", () => {
    const task = shellTask("main", "", { env: { LANG: "C", NAME: "${NOMAD_JOB_ID} on ${attr.kernel.name}" } });
    const { env } = scopeOf(task, {}, { LANG: "de", PATH: "/bin" });
    expect(env).toMatchObject({ LANG: "C", PATH: "/bin", NAME: "web/dispatch-1 on linux" });
  });

  test("tasks inherit only the basic variables of the agent, and those that the operator allows", () => {
    const needed = { PATH: "/bin", HOME: "/root", LANG: "de", LC_ALL: "C", TZ: "UTC" };
    const secret = { GITHUB_TOKEN: "g", AZURE_CLIENT_SECRET: "a", NODE_OPTIONS: "--require=x", LD_PRELOAD: "x.so" };
    const proxies = { HTTP_PROXY: "http://p", NO_PROXY: "::1" };
    const all = { ...needed, ...secret, ...proxies, UNSET: undefined };
    expect(passedOn(all, {})).toEqual(needed);
    expect(passedOn(all, { "env.allowlist": "HTTP_PROXY, NO_*" })).toEqual({ ...needed, ...proxies });
    expect(passedOn(all, { "env.denylist": "HOME,LC_ALL" })).toEqual({ PATH: "/bin", LANG: "de", TZ: "UTC" });
  });

  test("variables that a shell would drop are found", () => {
    expect(droppedByShell({ GOOD: "", _x1: "", "A.B": "", "x-y": "", "1st": "" })).toEqual(["A.B", "x-y", "1st"]);
  });
});

describe("interpolation", () => {
  const scope = {
    node: { "attr.a": "1", "meta.rack": "r1", "node.class": "big" },
    env: { NOMAD_PORT_http: "80", HOME: "/root" },
  };

  test.each([
    ["${attr.a}-${meta.rack}-${node.class}", "1-r1-big"],
    ["port ${NOMAD_PORT_http}", "port 80"],
    ['${env["HOME"]} ${env[HOME]}', "/root /root"],
    ['${attr.none}|${env["NONE"]}', "|"],
    ["${UNKNOWN} $HOME $${HOME}", "${UNKNOWN} $HOME $/root"],
    ['${constructor}|${env["constructor"]}', "${constructor}|"],
    ["${secret.a.b} ${", "${secret.a.b} ${"],
  ])("%s becomes %s", (written, result) => {
    expect(interpolate(written, scope)).toBe(result);
  });

  test("inserted values are not interpolated again", () => {
    expect(interpolate("${A}", { node: {}, env: { A: "${B}", B: "no" } })).toBe("${B}");
  });

  test("strings are interpolated at any depth, and other values stay the same", () => {
    expect(
      interpolateDeep(
        { args: ["-p", "${NOMAD_PORT_http}"], "${meta.rack}": [{ deep: "${attr.a}" }], n: 3, no: null },
        scope,
      ),
    ).toEqual({
      args: ["-p", "80"],
      r1: [{ deep: "1" }],
      n: 3,
      no: null,
    });
  });
});

describe("unsupported features", () => {
  const refusals = (more: Partial<Task>, group = {}) => {
    const task = shellTask("main", "", more);
    const job = jobOf("web", "service", [task], group);
    return notActedOn(job, job.taskGroups![0]!, task);
  };

  test("are not reported for an ordinary task with only its implicit identity", () => {
    expect(refusals({ identity: empty(WorkloadIdentity, { name: "default", audience: ["nomadproject.io"] }) })).toEqual(
      [],
    );
  });

  test("are reported together with their location in the job", () => {
    expect(
      refusals({ artifacts: [empty(TaskArtifact, { getterSource: "hg::repository" })] }, { volumes: { data: {} } }),
    ).toEqual([
      'this version does not act on volume "data" (job "web", group "web"), because it does not know this type of volume. Use type = "host" or "csi"',
      'this version does not act on artifact (job "web", group "web", task "main"), because it cannot download with Mercurial. Use http, https, git, s3 or gcs',
    ]);
  });
});

test("a dispatch payload is written only inside local/", () => {
  const local = mkdtempSync(join(tmpdir(), "drover-payload-"));
  expect(writePayload(local, "in/put.json", new Uint8Array([123, 125])).ok).toBe(true);
  expect(readFileSync(join(local, "in/put.json"), "utf8")).toBe("{}");
  for (const file of ["../x", "/etc/x", "", "a/../../x"])
    expect([file, writePayload(local, file, new Uint8Array()).ok]).toEqual([file, false]);
  const outside = mkdtempSync(join(tmpdir(), "drover-outside-"));
  symlinkSync(outside, join(local, "link"));
  symlinkSync(join(outside, "file"), join(local, "file"));
  expect(writePayload(local, "link/file", new Uint8Array([1])).ok).toBe(false);
  expect(writePayload(local, "file", new Uint8Array([1])).ok).toBe(true);
  expect(readdirSync(outside)).toEqual([]);
  for (const folder of [local, outside]) rmSync(folder, { recursive: true });
});

test.runIf(process.getuid?.() === 0)("an allocation folder of another user is refused", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-folders-"));
  const alloc = allocPlaces(folder, "a");
  mkdirSync(alloc.root);
  chownSync(alloc.root, 65_534, 65_534);
  expect(makeAllocDirectory(alloc)).toMatchObject({
    ok: false,
    failure: { message: expect.stringContaining("belongs to another user") as string },
  });
  rmSync(folder, { recursive: true });
});

test("a symbolic link in the place of a task's folder is neither followed nor changed", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-folders-"));
  const alloc = allocPlaces(folder, "a");
  const task = taskPlaces(alloc, "main");
  expect([makeAllocDirectory(alloc).ok, makeTaskDirectory(task).ok, makeTaskDirectory(task).ok]).toEqual([
    true,
    true,
    true,
  ]);
  const modes = [task.root, task.local, task.secrets].map((path) => (statSync(path).mode & 0o777).toString(8));
  expect(modes).toEqual(["755", "755", "700"]);

  const victim = join(folder, "victim");
  mkdirSync(victim, { mode: 0o700 });
  rmdirSync(task.local);
  symlinkSync(victim, task.local);
  expect(makeTaskDirectory(task)).toMatchObject({
    ok: false,
    failure: { message: expect.stringContaining("is not a directory any more") as string },
  });
  expect(statSync(victim).mode & 0o777).toBe(0o700);
  rmSync(folder, { recursive: true });
});

describe("the data of a replaced allocation", () => {
  test("moves into a folder that other users cannot list", async () => {
    const folder = mkdtempSync(join(tmpdir(), "drover-task-"));
    const [from, to] = [allocPlaces(folder, "old"), allocPlaces(folder, "new")];
    mkdirSync(join(from.shared, "data"), { recursive: true });
    expect(handOnData(from, to, [])).toMatchObject({ ok: true });
    expect(readdirSync(to.shared)).toEqual(["data"]);
    expect(statSync(to.root).mode & 0o777).toBe(0o700);
    await admitData(to, { staysClosed: true });
    expect(statSync(to.root).mode & 0o777).toBe(0o700);
    await admitData(to);
    expect(statSync(to.root).mode & 0o777).toBe(0o711);
    rmSync(folder, { recursive: true });
  });

  test.runIf(process.getuid?.() === 0)("loses its setuid bits, but the targets of its links do not", async () => {
    const folder = mkdtempSync(join(tmpdir(), "drover-task-"));
    const [from, to] = [allocPlaces(folder, "old"), allocPlaces(folder, "new")];
    const shell = (root: string) => Buffer.from(join(root, "web/local/deep/\xff"), "latin1");
    mkdirSync(join(from.root, "web/local/deep"), { recursive: true });
    for (const path of [shell(from.root), join(folder, "sudo")]) writeFileSync(path, "", { mode: 0o6700 });
    symlinkSync(join(folder, "sudo"), join(from.root, "web/local/link"));
    handOnData(from, to, ["web"]);
    expect(await admitData(to)).toMatchObject({ ok: true });
    expect([shell(to.root), join(folder, "sudo")].map((path) => statSync(path).mode & 0o7777)).toEqual([0o700, 0o6700]);
    rmSync(folder, { recursive: true });
  });

  test.runIf(process.getuid?.() === 0)("is not moved into a folder that another user has created", () => {
    const folder = mkdtempSync(join(tmpdir(), "drover-task-"));
    const [from, to] = [allocPlaces(folder, "old"), allocPlaces(folder, "new")];
    mkdirSync(join(from.shared, "data"), { recursive: true });
    mkdirSync(to.root);
    chownSync(to.root, 65534, 65534);
    const moved = handOnData(from, to, []);
    expect(!moved.ok && moved.failure.message).toContain("it belongs to another user (65534)");
    expect(readdirSync(from.shared)).toEqual(["data"]);
    rmSync(folder, { recursive: true });
  });
});
