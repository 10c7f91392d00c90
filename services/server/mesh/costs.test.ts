/** These tests count reads instead of measuring time, so that they also pass on a busy machine. */
import { expect, test, vi } from "vitest";
import { orThrow, Prng, uuidFrom } from "#core/base";
import type { Applied } from "#core/fsm";
import { EphemeralDisk, type MeshSubject, type OfferedService, Resources } from "#core/model";
import { readSubject } from "#core/native-mesh";
import { checkPlan, planEntries } from "#core/pipeline";
import { packReport } from "#core/rpc";
import { schedule } from "#core/scheduler";
import { empty } from "#core/schema";
import { Watches } from "#core/store";
import {
  NativeRegion,
  type RegionBook,
  sampleEvaluation,
  sampleGroup,
  sampleJob,
  sampleNode,
  sampleSidecar,
  sampleTask,
} from "#test/models";

const INSTANCES = 1000;
const random = new Prng(1);

function offered(name: string, port: number): OfferedService[] {
  const place = { address: "10.0.0.1", port, tags: [] };
  return [
    { key: name, name, ...place, notReady: false, mesh: { kind: "proxy", ...place, meta: {}, weight: 1, wan: "" } },
  ];
}

/** Runs a job of 1,000 allocations, each of which offers the service that `nameOf` chooses. */
function runJob(book: RegionBook, id: string, nameOf: (at: number) => string): void {
  const { store } = book;
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 10, memoryMb: 10 }) })];
  const group = sampleGroup({ count: INSTANCES, tasks, ephemeralDisk: empty(EphemeralDisk, { sizeMb: 10 }) });
  book.register(sampleJob({ id, datacenters: ["filled"], taskGroups: [group] }));
  // `book.run` would check each plan against the whole state, which takes too long here.
  const evaluation = sampleEvaluation({ id: uuidFrom(random), jobId: id });
  const decision = schedule(evaluation, { store, random, nowMs: book.nowMs() });
  const { accepted } = checkPlan(store, decision);
  for (const payload of Array.from(planEntries(store, { evaluation, decision, accepted }, random)))
    book.apply({ name: "planResult", payload });
  const blank = { clientDescription: "", taskStates: null, deploymentStatus: null, networkStatus: null };
  const nodes = book.slots(id).map((slot, at) => {
    const services = offered(nameOf(at), 9000);
    const report = packReport({ id: store.allocations.idAt(slot), clientStatus: "running", services, ...blank });
    return { nodeId: store.nodes.idAt(store.allocations.columns.node.get(slot)), reports: [report] };
  });
  book.apply({ name: "nodeReports", payload: { nodes, evaluations: [] } });
}

/** Returns the reads of the state from a change until `requests` nodes have their news, and the lengths of the news. */
function costOf(region: NativeRegion, requests: number, change: () => void) {
  const { allocations, services } = region.book.store;
  const ask = (subjects: readonly MeshSubject[]) =>
    region.mesh.subjects.newsFor(sampleNode(1).id, subjects).items.map((item) => JSON.parse(item) as News);
  const wanted = (["chain", "proxies", "intentions", "destinations"] as const).map((topic) => ({
    topic,
    namespace: "default",
    name: "api",
    detail: "",
    region: "",
    version: "",
  }));
  for (const { Position, Version } of ask(wanted)) wanted[Position]!.version = Version;
  const spies = [
    vi.spyOn(allocations.columns.services, "get"),
    vi.spyOn(allocations.columns.node, "get"),
    vi.spyOn(services, "meshRoleOf"),
  ];
  change();
  const news = Array.from({ length: requests }, () => ask(wanted).map(({ Value }) => Value.length));
  const reads = spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
  for (const spy of spies) spy.mockRestore();
  return { reads, news: news.at(-1) };
}

interface News {
  readonly Position: number;
  readonly Version: string;
  readonly Value: readonly unknown[];
}

test("a changed instance costs as much among 100,000 allocations as among 2,000, and once for all nodes", async () => {
  using region = new NativeRegion();
  const { book } = region;
  region.run("caller", { name: "caller" });
  book.addNodes(...Array.from({ length: 260 }, (_, at) => sampleNode(at + 2, { datacenter: "filled" })));
  await region.write({ Kind: "service-intentions", Name: "*", Sources: [{ Name: "*", Action: "allow" }] });
  runJob(book, "api", () => "api");
  const fill = (job: number) => runJob(book, `other-${job}`, (at) => `other-${job}-${at % 20}`);
  fill(0);
  let port = 9000;
  const move = (job: string, name: string) => () =>
    book.report("running", book.slots(job).slice(0, 1), offered(name, ++port));
  const costs = () => ({
    followed: costOf(region, 1, move("api", "api")),
    shared: costOf(region, 100, move("api", "api")),
    unrelated: costOf(region, 1, move("other-0", "other-0-0")),
  });
  const small = costs();
  for (let job = 1; job < 99; job++) fill(job);
  expect(book.store.allocations.size).toBeGreaterThan(100_000);
  expect(costs()).toEqual(small);
  expect([small.followed.news, small.unrelated.news]).toEqual([[INSTANCES], []]);
  expect(small.followed.reads).toBeGreaterThan(INSTANCES);
  expect(small.shared.reads).toBe(small.followed.reads);
  expect(small.unrelated.reads).toBeLessThan(50);
}, 120_000);

test("a wildcard follows the services that join and leave the mesh", async () => {
  using region = new NativeRegion();
  region.run("web", { name: "web" });
  await region.write({ Kind: "service-intentions", Name: "*", Sources: [{ Name: "web", Action: "allow" }] });
  const snapshots = region.watch({ ...sampleSidecar("web"), outboundPort: 15_001 });
  const destinationsAfter = async (change: () => void) => {
    await region.pass(1000);
    change();
    await region.pass(1000);
    const last = snapshots.at(-1);
    return last?.kind === "connect-proxy" && last.transparent?.destinations.map(({ upstream }) => upstream.id);
  };
  expect(await destinationsAfter(() => region.run("old", { name: "db", connect: null }))).toEqual(["web"]);
  expect(await destinationsAfter(() => region.run("new", { name: "db" }))).toEqual(["db", "web"]);
  expect(await destinationsAfter(() => region.book.report("complete", region.book.slots("new")))).toEqual(["web"]);
});

test("the services of mesh gateways are listed again only when one joins or leaves the mesh", () => {
  using region = new NativeRegion();
  const { book } = region;
  region.run("web", { name: "web" });
  const subject = { topic: "exported-services", namespace: "", name: "", detail: "", region: "", version: "" } as const;
  const { watch } = orThrow(readSubject(book.store, subject, "global"));
  const wakes = (change: () => void): boolean => {
    const watches = new Watches();
    watches.park(watch, () => undefined);
    const spy = vi.spyOn(book.machine, "apply");
    change();
    for (const { value } of spy.mock.results) watches.notify((value as Applied).changes, book.store);
    spy.mockRestore();
    return watches.size === 0;
  };
  expect(wakes(() => region.run("more", { name: "web" }))).toBe(false);
  expect(wakes(() => region.run("db", { name: "db" }, "shop"))).toBe(true);
  expect(wakes(() => book.report("complete", book.store.allocations.ofJob("shop", "db")))).toBe(true);
});

test("a filter that is too slow for all instances together is reported, and is tried again when they change", () => {
  using region = new NativeRegion();
  const { book } = region;
  book.addNodes(...Array.from({ length: 3 }, (_, at) => sampleNode(at + 2, { datacenter: "filled" })));
  runJob(book, "api", () => "api");
  const matching = (pattern: string) => {
    const detail = `Service.ID matches "${pattern}"`;
    return orThrow(readSubject(book.store, { topic: "proxies", namespace: "default", name: "api", detail }, "global"));
  };
  const usual = matching("^[0-9a-f-]+(api|web)$");
  expect(JSON.parse(usual.value)).toHaveLength(INSTANCES);
  const problem = expect.stringContaining("the filter takes too long for so many rows");
  expect(matching("(?:.*){500}!")).toEqual({ value: "[]", problem, watch: usual.watch });
});
