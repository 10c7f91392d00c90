import { describe, expect, test } from "vitest";
import {
  Constraint,
  defaultSchedulerConfiguration,
  DrainSpec,
  DriverInfo,
  envoyArguments,
  type GroupExplanation,
  type Job,
  type JobExplanation,
  NetworkResource,
  type Node,
  Port,
  Resources,
  type TaskGroup,
} from "#core/model";
import { empty } from "#core/schema";
import { attachQuota, type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { explainJob } from "#core/why";

/** Creates a job with one group, whose allocations need this much memory. A sample node has 8192 MiB. */
function job(id: string, memoryMb: number, known: Partial<Job> = {}, group: Partial<TaskGroup> = {}): Job {
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 50, memoryMb }) })];
  return sampleJob({ id, taskGroups: [sampleGroup({ tasks, ...group })], ...known });
}

const constraint = (lTarget: string, operand: string, rTarget: string): Constraint =>
  empty(Constraint, { lTarget, operand, rTarget });

function withPort(value: number): Partial<TaskGroup> {
  const port = empty(Port, { label: "http", value });
  return { networks: [empty(NetworkResource, { mode: "host", reservedPorts: [port] })] };
}

/** Creates a region in which these jobs have been placed in this order, as far as they fit. */
function region(nodes: readonly Node[], ...jobs: readonly Job[]): RegionBook {
  const book = regionBook(nodes);
  for (const each of jobs) {
    book.register(each);
    book.run({ jobId: each.id });
  }
  return book;
}

function explain(book: RegionBook, id: string, node?: number): JobExplanation {
  const { store } = book;
  const scope = { group: undefined, node: node === undefined ? undefined : store.nodes.slotOf(sampleNode(node).id) };
  const steps = explainJob(store, store.job("default", id) as Job, scope, book.nowMs());
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

const groupOf = (book: RegionBook, id = "web", node?: number): GroupExplanation =>
  explain(book, id, node).groups?.[0] as GroupExplanation;

/** Returns each obstacle of a node with its remedy. */
function obstaclesOn(book: RegionBook, node: number, id = "web"): string[] {
  const [found] = groupOf(book, id, node).nodes ?? [];
  return (found?.obstacles ?? []).map(({ message, remedy }) => `${message}: ${remedy}`);
}

const idOf = (book: RegionBook, jobId: string): string =>
  book.store.allocations.idAt(book.slots(jobId)[0] as number).slice(0, 8);

describe("the obstacles on a node", () => {
  test("include the missing memory, and the least important allocation that could make room", () => {
    const others = [job("small", 1000), job("vital", 3500, { priority: 90 }), job("reports", 3400)];
    const book = region([sampleNode(1)], ...others, job("web", 3000));
    expect(explain(book, "web").summary).toBe("The only allocation has no place.");
    expect(obstaclesOn(book, 1)).toEqual([
      `needs 2708 MiB more memory: free after job reports stops (or its allocation ${idOf(book, "reports")} ends)`,
    ]);
  });

  test.each(["service", "system"])("take into account the memory that the old version of a %s job frees", (type) => {
    const book = region([sampleNode(1)], job("reports", 4000), job("web", 4000, { type }), job("web", 4404, { type }));
    expect(obstaclesOn(book, 1)).toEqual([
      expect.stringContaining("needs 212 MiB more memory: free after job reports"),
    ]);
  });

  test("name a whole job, or several jobs, if no single allocation frees enough", () => {
    const book = region([sampleNode(1)], job("one", 2000, {}, { count: 2 }), job("two", 3700), job("web", 4300));
    expect(obstaclesOn(book, 1)).toEqual(["needs 3808 MiB more memory: free after job one stops"]);
    book.register(job("web", 8000));
    expect(obstaclesOn(book, 1)).toEqual(["needs 7508 MiB more memory: free after the jobs one, two stop"]);
  });

  test("include a resource that would not suffice even if the node were empty", () => {
    const book = region([sampleNode(1)], job("web", 9000));
    expect(obstaclesOn(book, 1)).toEqual([
      "needs 9000 MiB of memory, but the node has only 8192 MiB: ask for less `memory`, or add a larger node",
    ]);
  });

  test("suggest freeing up space if the disk is too small", () => {
    const ephemeralDisk = { sticky: false, migrate: false, sizeMb: 1e9 };
    const book = region([sampleNode(1)], job("web", 100, {}, { ephemeralDisk }));
    expect(obstaclesOn(book, 1)).toEqual([expect.stringContaining(": free up space on the node's disk, ask for less")]);
  });

  test("do not include memory that the job could get by preemption", () => {
    const book = region([sampleNode(1)], job("low", 4000, { priority: 20 }), job("high", 4000, { priority: 80 }));
    const known = defaultSchedulerConfiguration();
    const configuration = { ...known, preemptionConfig: { ...known.preemptionConfig, serviceSchedulerEnabled: true } };
    book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
    book.register(job("web", 6000));
    expect(obstaclesOn(book, 1)).toEqual([
      `needs 1808 MiB more memory: free after job high stops (or its allocation ${idOf(book, "high")} ends)`,
    ]);
  });

  test("include everything about the node that does not suit the job", () => {
    const node = sampleNode(1, {
      datacenter: "dc2",
      nodePool: "gpu",
      schedulingEligibility: "ineligible",
      nodeClass: "large",
    });
    const constraints = [
      constraint("${attr.kernel.name}", "=", "windows"),
      constraint("${meta.rack}", "=", "r1"),
      constraint("${node.class}", "=", "large"),
    ];
    const tasks = [sampleTask({ driver: "docker" })];
    const book = region([node], job("web", 100, { datacenters: ["dc1"], constraints }, { tasks }));
    expect(obstaclesOn(book, 1)).toEqual([
      "the node is not eligible: `drover node eligibility -enable 00000001`",
      'node pool gpu is not the job\'s node pool default: set `node_pool = "gpu"` in the job',
      'datacenter dc2 is not in the job\'s datacenters [dc1]: add "dc2" to `datacenters` in the job',
      'constraint ${attr.kernel.name} = windows: this node has "linux": change the constraint',
      "constraint ${meta.rack} = r1: this node has no ${meta.rack}: change the constraint, or `meta` in the configuration of the node's agent",
      "driver docker is missing: install or enable the driver on the node, or use one that `drover node status -verbose 00000001` lists",
    ]);
  });

  test.each([
    ["${attr.consul.version}", 'provider = "nomad"'],
    ["${attr.vault.version}", "enabled = true"],
    ["${attr.vault.eu-1.version}", "enabled = true"],
  ])("say how to give a node the attribute %s", (attribute, remedy) => {
    const constraints = [constraint(attribute, "semver", ">= 1.8.0")];
    const book = region([sampleNode(1)], job("web", 100, { constraints }));
    expect(obstaclesOn(book, 1)).toEqual([expect.stringContaining(remedy)]);
  });

  test("include the node's reason for a missing driver", () => {
    const node = sampleNode(1, { drivers: { docker: empty(DriverInfo, { healthDescription: "No daemon listens" }) } });
    const book = region([node], job("web", 100, {}, { tasks: [sampleTask({ driver: "docker" })] }));
    expect(obstaclesOn(book, 1)).toEqual([expect.stringContaining("driver docker is missing: No daemon listens")]);
  });

  test("name both ways to run a proxy, either of which is enough", () => {
    const config = { image: "${meta.connect.sidecar_image}", args: envoyArguments };
    const proxy = job("web", 100, {}, { tasks: [sampleTask({ driver: "docker", kind: "connect-proxy:web", config })] });
    expect(obstaclesOn(region([sampleNode(1)], proxy), 1)).toEqual([
      "the node cannot run a proxy: driver envoy is missing; driver docker is missing: install Envoy or Docker on the node",
    ]);
    const node = sampleNode(1, { drivers: { envoy: empty(DriverInfo, { detected: true, healthy: true }) } });
    expect(idOf(region([node], proxy), "web")).toMatch(/^[\da-f]{8}$/);
  });

  test("include the allocation that has a static port", () => {
    const book = region([sampleNode(1)], job("proxy", 100, {}, withPort(8080)), job("web", 100, {}, withPort(8080)));
    expect(obstaclesOn(book, 1)).toEqual([
      `port 8080 is taken by proxy/${idOf(book, "proxy")}: free after job proxy stops`,
    ]);
  });

  test("do not name the jobs of other namespaces", () => {
    const book = regionBook([sampleNode(1)]);
    book.apply(attachQuota("other", ""));
    book.register(job("secret", 8000, { namespace: "other" }, withPort(8080)));
    book.run({ namespace: "other", jobId: "secret" });
    book.register(job("web", 100, {}, withPort(8080)));
    expect(obstaclesOn(book, 1)).toEqual([
      "port 8080 is taken by a job of another namespace: free after that job stops",
    ]);
    book.register(job("web", 1000));
    expect(obstaclesOn(book, 1)).toEqual([expect.stringContaining("add a node, or ask for less")]);
  });

  test("include a drain, and a missing heartbeat", () => {
    const book = region([sampleNode(1), sampleNode(2, { status: "down" })]);
    const drain = { nodeId: sampleNode(1).id, spec: empty(DrainSpec), markEligible: false, meta: null };
    book.apply({ name: "nodeDrain", payload: { ...drain, accessorId: "", evaluations: [], evaluatedIndex: 0 } });
    book.register(job("web", 100));
    expect(obstaclesOn(book, 1)).toEqual([
      "the node is draining: `drover node drain -disable 00000001` ends the drain",
    ]);
    expect(obstaclesOn(book, 2)).toEqual(["the node is down: start its agent again"]);
  });

  test("include distinct_hosts and distinct_property", () => {
    const hosts = job("web", 100, { constraints: [constraint("", "distinct_hosts", "")] }, { count: 2 });
    const remedy = "add a node, or remove the constraint from job web";
    const book = region([sampleNode(1)], hosts);
    expect(obstaclesOn(book, 1)).toEqual([`distinct_hosts: the job already runs here: ${remedy}`]);
    const property = [constraint("${node.datacenter}", "distinct_property", "1")];
    const other = region([sampleNode(1)], job("web", 100, { constraints: property }, { count: 2 }));
    expect(obstaclesOn(other, 1)).toEqual([`distinct_property: \${node.datacenter}=dc1 used by 1 allocs: ${remedy}`]);
  });
});

describe("the nodes of a group", () => {
  test("are ordered by how close they are to taking an allocation", () => {
    const nodes = [
      sampleNode(1, { datacenter: "dc2" }),
      sampleNode(2, { schedulingEligibility: "ineligible" }),
      sampleNode(3),
      sampleNode(4, { status: "down" }),
    ];
    const web = job("web", 5000, { datacenters: ["dc1"] }, { count: 2 });
    const { unplaced, examined, nodes: found } = groupOf(region(nodes, web));
    expect({ unplaced, examined }).toEqual({ unplaced: 1, examined: 4 });
    expect(found?.map(({ nodeName }) => nodeName)).toEqual(["node-3", "node-2", "node-1", "node-4"]);
  });

  test("are, for a system job, only those on which it does not run yet", () => {
    const system = job("web", 5000, { type: "system", priority: 20 });
    const book = region([sampleNode(1)], job("other", 4000));
    book.addNodes(sampleNode(2));
    book.register(system);
    book.run({ jobId: "web", type: "system" });
    expect(explain(book, "web").summary).toBe("1 of 2 allocations has no place.");
    expect(groupOf(book).nodes?.map(({ nodeName }) => nodeName)).toEqual(["node-1"]);
    expect(obstaclesOn(book, 2)).toEqual(["the group already runs here: nothing is missing"]);
  });

  test("are explained if none of them is feasible for a system job", () => {
    const constraints = [constraint("${attr.kernel.name}", "=", "windows")];
    const explained = explain(region([sampleNode(1)], job("web", 100, { type: "system", constraints })), "web");
    expect(explained.summary).toBe("No node may run the job now.");
    expect(explained.groups?.[0]?.nodes?.[0]?.obstacles).toMatchObject([{ kind: "constraint" }]);
  });

  test("are counted by class and obstacle, in small steps, if there are ten thousand of them", () => {
    const nodes = Array.from({ length: 10_000 }, (_, at) =>
      sampleNode(at + 1, at % 4 === 0 ? { nodeClass: "old", datacenter: "dc2" } : { nodeClass: "new" }),
    );
    const book = region(nodes, job("other", 5000, {}, { count: 10_000 }), job("web", 4000, { datacenters: ["dc1"] }));
    const { store } = book;
    const scope = { group: undefined, node: undefined };
    const steps = explainJob(store, store.job("default", "web") as Job, scope, book.nowMs());
    let count = 0;
    let step = steps.next();
    for (; !step.done; step = steps.next()) count++;
    expect(count).toBeGreaterThan(500);
    expect(count).toBeLessThan(800);
    const group = step.value.groups?.[0];
    expect(group).toMatchObject({ unplaced: 1, examined: 10_000 });
    expect(group?.nodes).toHaveLength(100);
    expect(group?.obstacles).toEqual([
      { nodes: 7500, nodeClass: "new", kind: "memory", message: "too little memory is free" },
      {
        nodes: 2500,
        nodeClass: "old",
        kind: "datacenter",
        message: "datacenter dc2 is not in the job's datacenters [dc1]",
      },
    ]);
  });
});

test("a missing network is explained, without listing the constraints that its mode implies", () => {
  const networks = [
    empty(NetworkResource, { mode: "bridge", dynamicPorts: [empty(Port, { label: "db", hostNetwork: "private" })] }),
  ];
  const constraints = [constraint("${attr.plugins.cni.version.bridge}", "semver", ">= 0.4.0")];
  const attributes = { "network.mode.bridge": "available", "plugins.cni.version.bridge": "v1.0.0" };
  const nodes = [
    sampleNode(1, { attributes: { "network.mode.bridge": "the agent must run as root" } }),
    sampleNode(2, { attributes, computedClass: "v1:2" }),
  ];
  const book = region(nodes, job("web", 100, {}, { networks, constraints }));
  expect([...obstaclesOn(book, 1), ...obstaclesOn(book, 2)]).toEqual([
    expect.stringContaining("network mode bridge does not work: the agent must run as root"),
    expect.stringContaining('host network private is missing: add `host_network "private"`'),
  ]);
});
