import { expect, test } from "vitest";
import { Job, Service, TaskArtifact, VolumeMount, VolumeRequest } from "#core/model";
import { empty } from "#core/schema";
import { decodeJson } from "#core/wire";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { describeMissing, missingFeatures } from "./mod.ts";

const noDriver = (): boolean => false;

test("an ordinary job needs no missing feature", () => {
  const fails = missingFeatures(sampleJob(), () => true).filter(({ effect }) => effect === "fails");
  expect(fails).toEqual([]);
});

test.each([
  ["raw_exec", ["volume_mount"]],
  ["exec", []],
])("a task of %s that mounts a volume lacks %j", (driver, blocks) => {
  const tasks = [sampleTask({ driver, volumeMounts: [empty(VolumeMount)] })];
  const missing = missingFeatures(sampleJob({ taskGroups: [sampleGroup({ tasks })] }), noDriver);
  expect(missing.map(({ block }) => block)).toEqual(blocks);
});

test("each missing block is listed once, with its place in the job and in the API", () => {
  const task = sampleTask({
    driver: "lxc",
    artifacts: [
      empty(TaskArtifact, { getterSource: "hg::repository" }),
      empty(TaskArtifact, { getterSource: "hg::repository" }),
    ],
  });
  const group = sampleGroup({
    tasks: [sampleTask(), task],
    volumes: { data: empty(VolumeRequest) },
    services: [empty(Service, { provider: "nomad" })],
  });
  const job = sampleJob({ taskGroups: [group] });
  const missing = missingFeatures(job, (name) => name === sampleTask().driver);
  expect(missing.filter(({ effect }) => effect === "fails").map(({ field, title }) => `${field}: ${title}`)).toEqual([
    'Job.TaskGroups[0].Volumes["data"]: volume "data"',
    'Job.TaskGroups[0].Tasks[1].Driver: driver = "lxc"',
    "Job.TaskGroups[0].Tasks[1].Artifacts[0]: artifact",
  ]);
  expect(describeMissing(missing.at(-1)!, "web")).toBe(
    `artifact (job "web", group ${JSON.stringify(group.name)}, task ${JSON.stringify(task.name)})`,
  );
});

test("a driver is missing if neither this version nor a node has it; periodic and parameterized jobs are supported", () => {
  const job = decodeJson(Job, { ID: "x", Periodic: { Enabled: true }, ParameterizedJob: {} });
  expect(job.ok && missingFeatures(job.value, noDriver)).toEqual([]);
  const lxc = sampleJob({ taskGroups: [sampleGroup({ tasks: [sampleTask({ driver: "lxc" })] })] });
  expect(missingFeatures(lxc, noDriver).map(({ driver }) => driver)).toContain("lxc");
});

test("the settings that the disconnect block has replaced are ignored, and the explanation names the new ones", () => {
  const group = sampleGroup({ maxClientDisconnectNs: 60e9, preventRescheduleOnLost: true });
  const missing = missingFeatures(sampleJob({ taskGroups: [group] }), () => true);
  expect(missing.map(({ effect, block }) => `${effect} ${block}`)).toEqual([
    "ignored max_client_disconnect",
    "ignored prevent_reschedule_on_lost",
  ]);
  expect(missing[0]?.explanation).toContain("Set lost_after in a disconnect block");
});

test("a service with the kind mesh-gateway is refused", () => {
  const services = [empty(Service, { provider: "consul", kind: "mesh-gateway" })];
  const job = sampleJob({ taskGroups: [sampleGroup({ services, tasks: [sampleTask({ services })] })] });
  const refused = missingFeatures(job, () => true).filter(({ effect }) => effect === "fails");
  expect(refused.map(({ block }) => block)).toEqual(["service.kind", "service.kind"]);
});
