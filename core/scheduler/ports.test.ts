import { expect, test } from "vitest";
import {
  ClientHostNetworkConfig,
  type Job,
  NetworkResource,
  type Node,
  NodeNetworkAddress,
  NodeNetworkResource,
  type NodeResources,
  Port,
} from "#core/model";
import { checkPlan } from "#core/pipeline";
import { empty } from "#core/schema";
import { UsageChanges } from "#core/store";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

const PORT = 9090;

/** Returns a node with one address for each list of reserved ports. Its only dynamic port is `PORT`. */
function nodeWith(reserved: readonly string[], known: Partial<Node> = {}): Node {
  const addresses = reserved.map((reservedPorts, at) =>
    empty(NodeNetworkAddress, { alias: "default", address: `10.0.0.${at + 1}`, reservedPorts }),
  );
  const nodeResources = {
    ...(sampleNode(1).nodeResources as NodeResources),
    nodeNetworks: [empty(NodeNetworkResource, { addresses })],
    minDynamicPort: PORT,
    maxDynamicPort: PORT,
  };
  return sampleNode(1, { nodeResources, attributes: { "network.mode.bridge": "available" }, ...known });
}

/** Returns a job with one port. The words in its id describe that port. */
function jobOf(id: string, known: Partial<Job> = {}, count = 1): Job {
  const port = empty(Port, { label: "http", ignoreCollision: id.includes("sharing") });
  const ports = id.includes("dynamic") ? { dynamicPorts: [port] } : { reservedPorts: [{ ...port, value: PORT }] };
  const networks = [empty(NetworkResource, { mode: id.includes("bridge") ? "bridge" : "host", ...ports })];
  const tasks = [sampleTask(id.includes("published") ? { config: { ports: ["http"] } } : {})];
  return sampleJob({ id, taskGroups: [sampleGroup({ networks, tasks, count })], ...known });
}

function running(node: Node, ...ids: string[]) {
  const book = regionBook([node], []);
  const decide = (job: Job) => {
    book.register(job);
    return book.decide({ jobId: job.id });
  };
  const run = (id: string, known?: Partial<Job>) => {
    book.register(jobOf(id, known));
    book.run({ jobId: id });
  };
  for (const id of ids) run(id);
  return { book, decide, run, fits: (id: string) => decide(jobOf(id)).queued.get("web") === 0 };
}

test.each(["bridge", "bridge-dynamic"])("the port of a %s job blocks all addresses", (id) => {
  expect(running(nodeWith(["", ""]), id).fits("host")).toBe(false);
});

test.each(["bridge", "bridge-dynamic"])("the port of a %s job must be free on all addresses", (id) => {
  const { book, fits } = running(nodeWith(["", ""]), "first", "second");
  book.report("complete", book.slots("first"));
  expect(fits(id)).toBe(false);
  book.report("complete", book.slots("second"));
  expect(fits(id)).toBe(true);
  expect(running(nodeWith(["", `${PORT}`])).fits(id)).toBe(false);
});

test("a node with host networks maps a port on one address only", () => {
  const hostNetworks = { private: empty(ClientHostNetworkConfig) };
  expect(running(nodeWith(["", ""], { hostNetworks }), "bridge").fits("host")).toBe(true);
});

test("the plan check finds a mapped port on another address, whether it is written or not", () => {
  const { book, decide, run } = running(nodeWith(["", ""]), "first");
  const onSecondAddress = decide(jobOf("second"));
  book.report("complete", book.slots("first"));
  const inFlight = new UsageChanges(book.store.nodes);
  for (const { node, usage } of checkPlan(book.store, decide(jobOf("bridge"))).taken) inFlight.take(node, usage);
  expect(checkPlan(book.store, onSecondAddress, inFlight).refused.size).toBe(1);
  run("bridge");
  expect(checkPlan(book.store, onSecondAddress).refused.size).toBe(1);
});

test("a mapped port preempts its holders on all addresses, or none of them", () => {
  const { book, decide, run } = running(nodeWith(["", ""]), "first");
  run("second", { priority: 75 });
  const planned = (priority: number) => decide(jobOf("bridge", { type: "system", priority }));
  expect(planned(80).placed.flatMap(({ placements }) => placements)).toEqual([]);
  expect(checkPlan(book.store, planned(90)).accepted[0]?.placements[0]?.preempted).toHaveLength(2);
});

test.each([
  ["sharing", "host", true],
  ["sharing", "sharing-too", true],
  ["host", "sharing", false],
  ["bridge", "sharing", false],
  ["sharing", "bridge", false],
  ["sharing", "published", false],
  ["sharing-published", "host", false],
  ["sharing", "dynamic", false],
  ["sharing-dynamic", "host", false],
])("whether a %s job gets the port of a %s job: %s", (id, holder, expected) => {
  expect(running(nodeWith([""]), holder).fits(id)).toBe(expected);
});

test("ignore_collision works within one plan, but not for a reserved port", () => {
  const { book, decide } = running(nodeWith([""]));
  expect(checkPlan(book.store, decide(jobOf("sharing", {}, 3))).taken).toHaveLength(3);
  expect(running(nodeWith([`${PORT}`])).fits("sharing")).toBe(false);
});

test("a shared port stays taken until its last holder has ended", () => {
  const { book, fits } = running(nodeWith([""]), "sharing", "sharing-too");
  book.report("complete", book.slots("sharing"));
  expect(fits("bridge")).toBe(false);
  book.report("complete", book.slots("sharing-too"));
  expect(fits("bridge")).toBe(true);
});

test("reservations hold on every address of a node that has many", () => {
  expect(running(nodeWith(Array.from({ length: 200 }, () => "1-65535"))).fits("host")).toBe(false);
});

test("a static port is used once on each address of the preferred family, and not on the others", () => {
  const addresses = ["10.0.0.1", "::1", "10.0.0.2"].map((address) =>
    empty(NodeNetworkAddress, { alias: "default", address }),
  );
  const nodeResources = {
    ...(sampleNode(1).nodeResources as NodeResources),
    nodeNetworks: [empty(NodeNetworkResource, { addresses })],
  };
  const book = regionBook([sampleNode(1, { nodeResources })], [jobOf("web", {}, 3)]);
  book.run();
  const ports = book.slots().flatMap((slot) => book.store.allocations.usageAt(slot).ports);
  expect(ports.map(({ hostIp }) => hostIp).sort()).toEqual(["10.0.0.1", "10.0.0.2"]);
});
