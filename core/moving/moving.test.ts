import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import {
  AllocListStub,
  CSIVolume,
  Deployment,
  Job,
  PeriodicConfig,
  UpdateStrategy,
  Variable,
  Vault,
  VolumeRequest,
} from "#core/model";
import { empty } from "#core/schema";
import { encodeJson } from "#core/wire";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import {
  abandonedHandovers,
  arrivalOf,
  droppedFields,
  handoverPath,
  type Inventory,
  type Item,
  type MoveOptions,
  planMove,
} from "./mod.ts";

function inventory(items: readonly Item[], known: Partial<Inventory> = {}): Inventory {
  return {
    region: "global",
    isDrover: true,
    access: "management",
    keys: new Set(["namespace:default", ...items.map(({ key }) => key)]),
    items: new Map(items.map((item) => [item.key, item])),
    unreadable: new Set(),
    deniedLists: [],
    dropped: new Map(),
    childCount: 0,
    nodes: [],
    csiPlugins: new Set(["disks"]),
    ...known,
  };
}

let lastIndex = 0;
const job = (known: Partial<Job> = {}): Item => ({
  kind: "job",
  key: "job:default/web",
  value: sampleJob({ createIndex: ++lastIndex, ...known }),
});

/** Returns the last step of a plan in words. */
function planned(
  source: readonly Item[],
  target: Inventory,
  options: Partial<MoveOptions> = {},
  refusal?: string,
): string {
  const all = { only: [], except: [], overwrite: [], stopsSource: false, ...options };
  const refusals = new Map(refusal === undefined ? [] : [["job:default/web", refusal]]);
  const step = orThrow(planMove(inventory(source), target, all, refusals)).at(-1);
  const isStopped = step?.item.kind === "job" && step.item.value.stop && "stopped";
  return [step?.action, isStopped, step?.stopsSource, "|", ...(step?.notes ?? [])].filter(Boolean).join(" ");
}

const periodic = {
  type: "batch",
  periodic: empty(PeriodicConfig, { enabled: true, specType: "cron", spec: "@daily" }),
};
const stopping = { stopsSource: true };
const overwriting = { overwrite: ["*"] };

test.each<[string, Partial<Job>, Partial<Job> | undefined, Partial<MoveOptions>, RegExp]>([
  ["a service stops after it has started", {}, undefined, stopping, /^create after \|/],
  ["a stopped twin is started", {}, { stop: true }, {}, /^start \|/],
  ["a different job is kept", {}, { priority: 1 }, stopping, /^conflict \| .* Priority/],
  ["a different job is replaced on request", {}, { priority: 1 }, overwriting, /^replace \|/],
  ["a stopped job never replaces a running one", { stop: true }, { priority: 1 }, overwriting, /^skip/],
  ["a running batch job is left alone", { type: "batch", status: "running" }, undefined, stopping, /^skip \|/],
  ["a periodic job waits", periodic, undefined, {}, /^create stopped \|/],
  ["a periodic job stops first", periodic, { ...periodic, stop: true }, stopping, /^start before/],
  ["a periodic job in both regions is reported", periodic, periodic, overwriting, /^conflict/],
  ["a system job stays", { type: "system" }, undefined, stopping, /^create \|/],
  [
    "a named system job stops",
    { type: "system" },
    undefined,
    { ...stopping, only: ["job:default/web"] },
    /^create after/,
  ],
  ["a job needs its pool", { nodePool: "gpu" }, undefined, stopping, /^blocked \| It needs pool:gpu/],
])("%s", (_name, inSource, inTarget, options, expected) => {
  expect(planned([job(inSource)], inventory(inTarget ? [job(inTarget)] : []), options)).toMatch(expected);
});

test("blocks a job that the target refuses, or whose features it lacks", () => {
  const withTask = (task: Parameters<typeof sampleTask>[0]) => [
    job({ taskGroups: [sampleGroup({ tasks: [sampleTask(task)] })] }),
  ];
  const ours = withTask({ vault: empty(Vault, { onOutage: "stop" }) });
  expect(planned(ours, inventory([]))).toMatch(/^create/);
  expect(planned(ours, inventory([], { isDrover: false }))).toMatch(/^blocked .* vault.on_outage/);
  expect(planned(withTask({ driver: "lxc" }), inventory([]))).toMatch(/^blocked .* no driver "lxc"/);
  expect(planned([job()], inventory([]), stopping, "too big")).toBe("blocked | The target refuses it: too big");
});

test("does not start a job whose variable differs in the target", () => {
  const secret = (password: string): Item => ({
    kind: "variable",
    key: "variable:default/nomad/jobs/web",
    value: empty(Variable, { namespace: "default", path: "nomad/jobs/web", items: { password } }),
  });
  const [source, target] = [[secret("new"), job()], inventory([secret("old")])];
  expect(planned(source, target)).toMatch(/^blocked \| It needs variable:/);
  expect(planned(source, target, { except: ["variable:*"] })).toMatch(/^create/);
});

test("keeps a volume for one user out of two regions", () => {
  const user = (accessMode: string, type = "csi"): Item =>
    job({
      taskGroups: [sampleGroup({ volumes: { data: empty(VolumeRequest, { type, source: "disk", accessMode }) } })],
    });
  const disk = (known: Partial<CSIVolume> = {}): Item => ({
    kind: "csi-volume",
    key: "csi-volume:default/disk",
    value: empty(CSIVolume, { namespace: "default", id: "disk", pluginId: "disks", ...known }),
  });
  const plan = (...source: Item[]): string => planned(source, inventory([]), stopping);
  const allocations = [empty(AllocListStub, { jobId: "backup", clientStatus: "running" })];
  expect(plan(disk(), user("multi-node-multi-writer"))).toMatch(/^create after/);
  expect(plan(disk(), user("single-node-writer"))).toMatch(/^create before/);
  expect(plan(disk({ allocations }), user("single-node-writer"))).toMatch(/^blocked \| The job "backup" uses/);
  expect(plan(disk({ secrets: { key: "[REDACTED]" } }), user("single-node-writer"))).toMatch(
    /^blocked \| It needs csi-volume/,
  );
  expect(plan(user("", "host"))).toMatch(/^blocked \| No node of the target has the host volume/);
});

test("finds an interrupted handover whose job the source has removed", () => {
  const marker = `variable:default/${handoverPath({ id: "web" })}`;
  const target = inventory([], { keys: new Set([marker, "variable:default/other"]) });
  expect(abandonedHandovers(inventory([job()]), target)).toEqual([]);
  expect(abandonedHandovers(inventory([]), target)).toEqual([marker]);
});

test("reports the fields of a newer version that are set", () => {
  const json = encodeJson(Job, sampleJob()).replace('"Count":', '"Shiny":{"On":true,"Off":false},"Count":');
  expect(droppedFields(json, sampleJob())).toEqual(["TaskGroups[0].Shiny.On"]);
});

test("trusts neither an old deployment nor tasks that have only just started", () => {
  const web = sampleJob({
    version: 2,
    taskGroups: [sampleGroup({ update: empty(UpdateStrategy, { minHealthyTimeNs: 3e9 }) })],
  });
  const running = empty(AllocListStub, {
    taskGroup: "web",
    jobVersion: 2,
    desiredStatus: "run",
    clientStatus: "running",
  });
  const deployment = (jobVersion: number) => empty(Deployment, { jobVersion, status: "failed" });
  expect(arrivalOf(web, [running], deployment(2)).state).toBe("failed");
  expect(arrivalOf(web, [running], deployment(1))).toMatchObject({ state: "running", steadyMs: 3000 });
  expect(arrivalOf(web, [], { ...deployment(2), status: "successful" }).state).toBe("waiting");
  expect(arrivalOf(web, [{ ...running, jobVersion: 1 }], undefined).state).toBe("waiting");
});
