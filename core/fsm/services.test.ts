import { describe, expect, test } from "vitest";
import { persist, restore, stateHash } from "#core/fsm";
import { type Job, type OfferedService, Service, ServiceCheck, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { serviceInstances, type Store } from "#core/store";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";

const web: OfferedService = {
  key: "group-web-web-http",
  name: "web",
  tags: ["v1"],
  address: "10.0.0.1",
  port: 20_000,
  notReady: false,
  mesh: null,
};
const admin: OfferedService = { ...web, key: "group-web-admin-http", name: "admin", tags: [] };

/** Creates a region in which one job runs as `count` allocations that offer a service. */
function serving(count = 2): RegionBook {
  const book = regionBook([sampleNode(1)], [sampleJob({ taskGroups: [sampleGroup({ count })] })]);
  book.run();
  book.report("running", book.slots(), [web]);
  return book;
}

const instancesIn = (store: Store, name = "web") => [
  ...serviceInstances(store, store.services.get("default", name)?.slots ?? [], { name }),
];
const instances = ({ store }: RegionBook, name = "web") => instancesIn(store, name);

describe("the services of an allocation", () => {
  test("are registered with the job, node and datacenter of the allocation", () => {
    const book = serving(1);
    const allocId = book.store.allocations.idAt(book.slots()[0] as number);
    expect(instances(book)).toEqual([
      {
        id: `_nomad-task-${allocId}-group-web-web-http`,
        serviceName: "web",
        namespace: "default",
        nodeId: sampleNode(1).id,
        datacenter: "dc1",
        jobId: "web",
        allocId,
        tags: ["v1"],
        address: "10.0.0.1",
        port: 20_000,
        createIndex: 4,
        modifyIndex: 4,
        notReady: false,
      },
    ]);
  });

  test("change when the allocation offers something else, and stay when a report does not mention them", () => {
    const book = serving(1);
    book.report("running", book.slots());
    expect(instances(book)).toMatchObject([{ modifyIndex: 4 }]);
    book.report("running", book.slots(), [{ ...web, tags: ["v2"] }, admin]);
    expect(instances(book)).toMatchObject([{ tags: ["v2"], createIndex: 4, modifyIndex: 6 }]);
    expect(instances(book, "admin")).toHaveLength(1);
    book.report("running", book.slots(), []);
    expect([...book.store.services.all()]).toEqual([]);
  });

  test("are not written again when they are reported again", () => {
    const book = serving(1);
    const indexBefore = book.store.tableIndex("service_registrations");
    book.report("running", book.slots(), [web]);
    expect(book.store.tableIndex("service_registrations")).toBe(indexBefore);
  });

  test.each(["complete", "failed"] as const)("end when the allocation is %s", (status) => {
    const book = serving();
    book.report(status, book.slots().slice(0, 1));
    expect(instances(book)).toHaveLength(1);
  });

  test("end as soon as the servers stop the allocation, and do not come back with its last reports", () => {
    const book = serving();
    book.register(sampleJob({ stop: true }));
    book.run();
    expect(instances(book)).toEqual([]);
    book.report("running", book.slots(), [web]);
    expect(instances(book)).toEqual([]);
  });

  test.each(["lost", "removed"])("end when their node is %s", (fate) => {
    const book = serving();
    const node = { nodeId: sampleNode(1).id, evaluations: [] };
    if (fate === "removed") book.apply({ name: "nodeDeregister", payload: { ...node, evaluatedIndex: 0 } });
    else book.apply({ name: "nodeStatusUpdate", payload: { ...node, status: "down", event: null, evaluatedIndex: 0 } });
    book.run();
    expect(instances(book)).toEqual([]);
  });

  test("are restored from a snapshot", () => {
    const book = serving();
    const restored = restore(persist(book.store));
    if (!restored.ok) throw new Error(restored.failure.message);
    expect(instancesIn(restored.value)).toEqual(instances(book));
    const tagsIn = (store: Store) => [...store.services.all()].map(({ tags, modifyIndex }) => [[...tags], modifyIndex]);
    expect(tagsIn(restored.value)).toEqual(tagsIn(book.store));
    expect(stateHash(restored.value)).toBe(stateHash(book.store));
  });
});

test("a service has the tags of all its instances, and disappears with the last one", () => {
  const book = serving();
  const [first, second] = book.slots() as [number, number];
  book.report("running", [second], [{ ...web, tags: ["v1", "v2"] }]);
  const tags = () => [...(book.store.services.get("default", "web")?.tags ?? [])];
  expect(tags()).toEqual([
    ["v1", 2],
    ["v2", 1],
  ]);
  book.report("running", [second], []);
  expect(tags()).toEqual([["v1", 1]]);
  book.report("complete", [first]);
  expect([...book.store.services.all()]).toEqual([]);
});

test("an instance can be deleted manually, and deleting it again fails", () => {
  const book = serving(1);
  const payload = { namespace: "default", name: "web", id: instances(book)[0]?.id ?? "" };
  expect(book.apply({ name: "serviceDelete", payload }).outcome.ok).toBe(true);
  expect(instances(book)).toEqual([]);
  expect(book.apply({ name: "serviceDelete", payload }).outcome).toMatchObject({
    failure: { message: "service registration not found" },
  });
});

test.each(["nomad", "consul"])("an in-place update of %s checks resets the health of allocations", (provider) => {
  const jobWith = (path: string, known: Partial<Job> = {}): Job => {
    const check = empty(ServiceCheck, { name: "alive", type: "http", path });
    const services = [empty(Service, { name: "web", provider, checks: [check] })];
    const update = empty(UpdateStrategy, { maxParallel: 1, healthCheck: "checks" });
    return sampleJob({ taskGroups: [sampleGroup({ services, update })], ...known });
  };
  const book = regionBook([sampleNode(1)], [jobWith("/")]);
  const healthAfter = (job: Job): string => {
    book.register(job);
    book.run();
    return book.store.allocations.healthAt(book.slots()[0] as number);
  };
  book.run();
  const [slot] = book.slots() as [number];
  const ids = { healthyIds: [book.store.allocations.idAt(slot)], unhealthyIds: [] };
  const deploymentId = book.store.latestDeployment("default", "web")?.id ?? "";
  book.apply({ name: "deploymentHealth", payload: { deploymentId, ...ids, evaluation: null } });
  expect(book.store.allocations.healthAt(slot)).toBe("healthy");
  expect(healthAfter(jobWith("/", { priority: 60 }))).toBe("healthy");
  expect(healthAfter(jobWith("/other"))).toBe("undecided");
  expect(book.store.latestDeployment("default", "web")?.taskGroups?.["web"]).toMatchObject({ healthyAllocs: 0 });
});
