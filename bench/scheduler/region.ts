import { Prng } from "#core/base";
import { type Job, NetworkResource, type Node, NodeResources, Port, Resources, type Spread } from "#core/model";
import { checkPlan, planEntries } from "#core/pipeline";
import { type Decision, scheduleInSteps, withoutPauses } from "#core/scheduler";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import {
  type RegionBook,
  regionBook,
  sampleEvaluation,
  sampleGroup,
  sampleJob,
  sampleNode,
  sampleTask,
} from "#test/models";

/** The CPU of each node in MHz, and also its memory in MiB. */
export const NODE_SIZE = 32_000;

const random = new Prng(1);
const evaluation = sampleEvaluation();

/** Creates a node with a name and an address of its own. */
export function nodeOf(number: number, known: Partial<Node> = {}): Node {
  const ip = `10.0.${number >> 8}.${number & 255}`;
  return sampleNode(Math.imul(number, 0x9e3779b1) >>> 0, {
    attributes: { "kernel.name": "linux", "unique.hostname": `host-${number}`, "unique.network.ip-address": ip },
    httpAddr: `${ip}:4646`,
    nodeResources: empty(NodeResources, {
      cpu: { cpuShares: NODE_SIZE, totalCpuCores: 8, reservableCpuCores: null },
      memory: { memoryMb: NODE_SIZE },
      disk: { diskMb: 1_000_000 },
      networks: [empty(NetworkResource, { mode: "host", device: "eth0", ip })],
    }),
    ...known,
  });
}

/** Creates a region with two datacenters. */
export function regionOf(nodes: number, racks = 25): RegionBook {
  const book = regionBook();
  for (let number = 0; number < nodes; number++)
    book.addNodes(nodeOf(number, { datacenter: `dc${number % 2}`, meta: { rack: `r${number % racks}` } }));
  return book;
}

/** Creates a job whose allocations each need a dynamic port, and `size` MHz and MiB. */
export function jobOf(count: number, size: number, known: Partial<Job> = {}): Job {
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: size, memoryMb: size }) })];
  const networks = [empty(NetworkResource, { dynamicPorts: [empty(Port, { label: "http", hostNetwork: "default" })] })];
  const constraints = [{ lTarget: "${attr.kernel.name}", operand: "=", rTarget: "linux" }];
  return sampleJob({ constraints, taskGroups: [sampleGroup({ count, tasks, networks })], ...known });
}

/** Creates a low-priority job of 1000 allocations. They have no ports, which makes them quick to write. */
export function fillerOf(number: number, size: number): Job {
  const job = jobOf(1000, size, { id: `filler-${number}`, priority: 20 });
  return { ...job, taskGroups: (job.taskGroups ?? []).map((group) => ({ ...group, networks: null })) };
}

export function spreadOver(attribute: string): Spread[] {
  return [{ attribute, weight: 100, spreadTarget: null }];
}

export function scheduling(store: Store, { id }: Job): Generator<undefined, Decision, undefined> {
  return scheduleInSteps({ ...evaluation, jobId: id }, { store, random, nowMs: 0 });
}

export function decide(store: Store, job: Job): Decision {
  return withoutPauses(scheduling(store, job));
}

export function entriesOf(store: Store, decision: Decision): ReturnType<typeof planEntries> {
  const parts = { evaluation: { ...evaluation, jobId: decision.job?.id ?? "" }, decision, accepted: decision.placed };
  return planEntries(store, parts, random);
}

/** Registers a job and writes its allocations. */
export function run(book: RegionBook, job: Job, placed: number): void {
  book.register(job);
  const decision = decide(book.store, job);
  verify(book.store, decision, placed);
  for (const payload of entriesOf(book.store, decision)) book.apply({ name: "planResult", payload });
}

/** Makes sure that the measured work was done: the plan has all placements, and the nodes have room for them. */
export function verify(store: Store, decision: Decision, wanted: number): void {
  const { taken, refused } = checkPlan(store, decision);
  if (taken.length !== wanted || refused.size > 0)
    throw new Error(`placed ${taken.length} instead of ${wanted}, and ${refused.size} nodes refused the plan`);
}
