import { expect, test } from "vitest";
import { ok, Prng } from "#core/base";
import { offeredServices } from "#core/discovery";
import {
  AllocationReport,
  AllocDeploymentStatus,
  ClientHostVolumeConfig,
  ConsulConnect,
  ConsulGateway,
  ConsulSidecarService,
  type OfferedService,
  Service,
} from "#core/model";
import { empty } from "#core/schema";
import { readAllocation, servicesAt } from "#core/store";
import { interpolate, taskScope } from "#client/task";
import { ManualTime } from "#test/clients";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { Nodes } from "./nodes.ts";

const node = { ...sampleNode(1), meta: { rack: "r1", lines: "a\nb" } };
const sidecar = empty(ConsulConnect, { sidecarService: empty(ConsulSidecarService, { tags: ["side"] }) });

function jobWith(known: Partial<Service>, isOfTask = false) {
  const services = [empty(Service, { provider: "nomad", name: "web", portLabel: "80", ...known })];
  const task = sampleTask({ env: { ROLE: "${NOMAD_JOB_ID}-x" }, services: isOfTask ? services : null });
  const group = sampleGroup({
    count: 1,
    meta: { "my-tier": "gold" },
    services: isOfTask ? null : services,
    tasks: [task],
  });
  return sampleJob({ meta: { "my-tier": "iron" }, taskGroups: [group] });
}

function start(...jobs: ReturnType<typeof jobWith>[]) {
  const book = regionBook([node], jobs);
  book.run();
  const slot = book.slots()[0]!;
  const clock = new ManualTime();
  const after = (delayMs: number, run: () => void): void => void clock.after(delayMs, run);
  const seen = { store: book.store };
  const nodes = new Nodes({
    store: () => seen.store,
    propose: (command) => Promise.resolve(ok(book.apply(command))),
    current: () => Promise.resolve(ok((seen.store = book.store))),
    isLeading: () => true,
    heard: () => 1000,
    nodeEvaluations: () => [],
    clock,
    random: new Prng(1),
    after,
    afterInput: (run) => after(0, run),
  });
  /** Returns what a real node would report now. */
  const offered = (canary = false): OfferedService => {
    const { job, group } = book.store.allocations.versionAt(slot);
    const allocation = {
      ...readAllocation(book.store, slot).alloc,
      deploymentStatus: empty(AllocDeploymentStatus, { canary }),
    };
    const of = {
      allocation,
      job,
      group,
      node,
      region: "global",
      hostEnv: {},
      directories: { alloc: "", task: "", secrets: "" },
    };
    const resolve = (text: string, owner?: string): string =>
      interpolate(text, taskScope({ ...of, task: owner ? group.tasks![0]! : sampleTask({ name: "" }) }));
    return offeredServices({
      ...of,
      serving: { group: true, tasks: ["main"] },
      nodeAddress: "fe80::1%eth0",
      resolve,
    })[0]!;
  };
  const id = book.store.allocations.idAt(slot);
  const report = async (...services: OfferedService[]) => {
    const sent = empty(AllocationReport, { id, clientStatus: "running", services });
    const answer = nodes.report(node.id, node.secretId.reveal("authenticate"), [sent]);
    await new Promise(setImmediate);
    await clock.pass(100);
    expect(await answer).toEqual(ok(undefined));
    expect(book.store.allocations.clientAt(slot)).toBe("running");
    return servicesAt(book.store.allocations, slot);
  };
  const update = (known: Partial<Service>): void => {
    book.register(jobWith(known));
    book.run();
    expect(book.store.allocations.jobAt(slot).version).toBe(book.store.job("default", "web")?.version);
  };
  return { book, seen, nodes, id, offered, report, update };
}

const named = (name: string) => ({ name, key: `group-web-${name}-80` });

test.each<[Partial<Service>, Partial<OfferedService>]>([
  [{}, named("shop")],
  [{ name: "${NOMAD_JOB_NAME}" }, named("shop")],
  [{ name: "${NOMAD_META_my_tier}" }, named("iron")],
  [{ name: "web-${NOMAD_ALLOC_INDEX}" }, named("web-7")],
  [{ name: "${meta.rack}-web-${meta.rack}" }, named("shop")],
  [{}, { key: "other" }],
  [{}, { address: "6.6.6.6\nINJECTED=1" }],
  [{ address: "web.example.com" }, { address: "6.6.6.6" }],
  [{}, { port: 99_999 }],
  [{}, { tags: ["urlprefix-/shop"] }],
  [{ tags: ["public", "password"] }, { tags: ["public"] }],
  [{ tags: ["${meta.rack}"] }, { tags: ["a\nb"] }],
  [{}, { mesh: { kind: "mesh", address: "6.6.6.6", port: 1, tags: [], meta: {}, weight: 1, wan: "" } }],
])("the service %j cannot be reported with %j", async (service, forged) => {
  const { offered, report } = start(jobWith(service));
  expect(await report({ ...offered(), ...forged }, offered(), { ...offered(), ...forged })).toMatchObject([offered()]);
});

test.each<Partial<NonNullable<OfferedService["mesh"]>>>([
  { kind: "mesh" },
  { address: "a b" },
  { port: 99_999 },
  { weight: 1000 },
  { wan: "6.6.6.6" },
  { tags: ["other"] },
  { meta: { colour: "blue" } },
  { meta: { drover_job: "shop" } },
  { meta: { drover_deployment: "other" } },
])("a sidecar cannot be reported with %j", async (forged) => {
  const { offered, report } = start(jobWith({ connect: sidecar }));
  expect(await report({ ...offered(), mesh: { ...offered().mesh!, ...forged } })).toEqual([]);
});

test.each([false, true])("the servers resolve references as nodes do (in a task: %s)", async (isOfTask) => {
  const own =
    "ALLOC_ID SHORT_ALLOC_ID ALLOC_NAME ALLOC_INDEX TASK_NAME GROUP_NAME JOB_ID JOB_NAME JOB_PARENT_ID NAMESPACE";
  const names = [...own.split(" "), "DC", "META_MY_TIER", "META_none"].map((name) => `NOMAD_${name}`);
  const tags = [...names, " ROLE ", 'env["ROLE"]', "node.unique.id", "meta.rack", "1"].map((name) => `<\${${name}}>`);
  const { offered, report } = start(jobWith({ tags }, isOfTask));
  expect(await report(offered())).toMatchObject([offered()]);
});

test.each<Partial<Service>>([
  { tags: ["live"], canaryTags: ["canary"] },
  { address: "${meta.rack}.example.com", portLabel: "" },
  { tags: ["spelled\nout"] },
  { connect: sidecar, meta: { "${meta.rack}": "a" }, canaryMeta: { b: "${NOMAD_JOB_ID}" } },
  { connect: empty(ConsulConnect, { gateway: empty(ConsulGateway) }), taggedAddresses: { wan: "[::1]:${meta.rack}" } },
])("an honest service is registered before and after its promotion (%#)", async (service) => {
  const { offered, report } = start(jobWith(service));
  for (const isCanary of [true, false]) expect(await report(offered(isCanary))).toMatchObject([offered(isCanary)]);
});

test("a node may lag behind updates in place, even if its version of the job is no longer stored", async () => {
  const { offered, report, update } = start(jobWith({ tags: ["old"] }));
  const old = offered();
  update({ name: "renamed" });
  expect(await report(old)).toMatchObject([old]);
  for (let at = 0; at < 8; at++) update({ tags: [`new-${at}`] });
  expect(await report({ ...old, notReady: true })).toMatchObject([{ ...old, notReady: true }]);
  expect(await report(offered())).toMatchObject([offered()]);
});

test("a version from before the allocation was placed gives no rights", async () => {
  const { offered, report } = start(jobWith({ name: "shop" }), jobWith({}));
  expect(await report({ ...offered(), ...named("shop") })).toEqual([]);
});

test("a new leader catches up before it drops a service", async () => {
  const { offered, report, seen } = start(jobWith({}));
  seen.store = regionBook([node]).store;
  expect(await report(offered())).toMatchObject([offered()]);
});

test("a node tells the user about a value that the servers would drop", () => {
  expect(start(jobWith({ tags: ["${meta.lines}"] })).offered).toThrow(
    'service "web": "a\\nb" cannot contain line breaks',
  );
  expect(start(jobWith({ address: "${TYPO}.${meta.rack}" })).offered).toThrow("must be an IP address or a host name");
});

test("a node cannot announce the end of another node's allocation", async () => {
  const { book, nodes, id } = start(jobWith({}));
  const other = sampleNode(2);
  book.addNodes(other);
  void nodes.report(other.id, other.secretId.reveal("authenticate"), [
    empty(AllocationReport, { id, clientStatus: "failed" }),
  ]);
  await new Promise(setImmediate);
  expect(nodes.endUnderway(id)).toBeUndefined();
});

test("a node cannot register facts that are small in binary form and huge as JSON", async () => {
  const hostVolumes = Object.fromEntries(
    Array.from({ length: 60_000 }, (_, at) => [`v${at}`, empty(ClientHostVolumeConfig)]),
  );
  const registered = await start(jobWith({})).nodes.register({ ...sampleNode(2), hostVolumes });
  expect(registered).toMatchObject({ failure: { message: expect.stringContaining("characters as JSON") } });
});
