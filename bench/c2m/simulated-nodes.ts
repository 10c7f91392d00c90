import { FailureError, Prng, type Result, Secret, uuidFrom } from "#core/base";
import { AllocationReport, Node, NodeReservedResources, NodeResources } from "#core/model";
import { AllocationPush, type PushedChanges, splitPush } from "#core/rpc";
import { empty } from "#core/schema";
import { encodeShortLived } from "#core/wire";
import type { Nodes } from "#server/nodes";
import { startedTaskDetails } from "#test/clients";

export const NODE_CPU_MHZ = 4000;
export const NODE_MEMORY_MIB = 8192;

const runningDetails = startedTaskDetails(1_700_000_000_000);

/**
 * Simulated nodes that start every allocation at once and report it. They need little processor time compared to the
 * server.
 */
export class SimulatedNodes {
  readonly #nodes: Nodes;
  readonly #random = new Prng(7);
  readonly #heartbeats = new Map<string, NodeJS.Timeout>();
  /** Resolves when the latest report is written. Reports are written in order, so it covers the earlier ones too. */
  #lastReport: Promise<void> | undefined;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** Stops the heartbeats. Resolves when all reports are written. */
  async settle(): Promise<void> {
    for (const next of this.#heartbeats.values()) clearTimeout(next);
    await this.#lastReport;
  }

  async start(count: number): Promise<void> {
    for (let at = 0; at < count; at += 500)
      await Promise.all(Array.from({ length: Math.min(500, count - at) }, (_, more) => this.#startOne(at + more)));
  }

  async #startOne(number: number): Promise<void> {
    const node = nodeOf(number, uuidFrom(this.#random));
    must(await this.#nodes.register(node));
    const secretId = node.secretId.reveal("authenticate");
    must(await this.#nodes.watch(node.id, secretId, (batch) => this.#pushed(node.id, secretId, batch)));
    await this.#beat(node.id, secretId);
  }

  /** Sends a heartbeat, and schedules the next one well before the deadline. */
  async #beat(nodeId: string, secretId: string): Promise<void> {
    const lease = await this.#nodes.heartbeat(nodeId, secretId, "ready");
    if (!lease.ok) throw new FailureError(lease.failure);
    const next = setTimeout(() => void this.#beat(nodeId, secretId), lease.value.heartbeatTtlMs / 2);
    this.#heartbeats.set(nodeId, next);
  }

  /** Receives allocations. They are encoded as for a node on another machine, so that this work is measured too. */
  #pushed(nodeId: string, secretId: string, batch: PushedChanges): void {
    for (const part of splitPush(batch)) encodeShortLived(AllocationPush, part);
    const reports = batch.changed
      .filter(({ allocation }) => allocation.desiredStatus === "run" && allocation.clientStatus === "pending")
      .map(({ allocation: { id } }) =>
        empty(AllocationReport, { id, clientStatus: "running", isHealthy: null, details: runningDetails }),
      );
    if (reports.length === 0) return;
    this.#lastReport = this.#nodes.report(nodeId, secretId, reports).then(must);
  }
}

function must(result: Result<unknown>): void {
  if (!result.ok) throw new FailureError(result.failure);
}

function nodeOf(number: number, id: string): Node {
  return empty(Node, {
    id,
    secretId: new Secret("secret"),
    name: `node-${number}`,
    datacenter: "dc1",
    nodePool: "default",
    schedulingEligibility: "eligible",
    attributes: { "kernel.name": "linux" },
    drivers: {
      raw_exec: {
        attributes: null,
        detected: true,
        healthy: true,
        healthDescription: "Healthy",
        updateTimeMs: 0,
        taskSchema: "",
      },
    },
    nodeResources: empty(NodeResources, {
      cpu: { cpuShares: NODE_CPU_MHZ, totalCpuCores: 4, reservableCpuCores: null },
      memory: { memoryMb: NODE_MEMORY_MIB },
      disk: { diskMb: 100_000 },
    }),
    reservedResources: empty(NodeReservedResources),
  });
}
