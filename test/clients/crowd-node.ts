import type { ClientHttp2Session, ClientHttp2Stream } from "node:http2";
import { setTimeout as sleep } from "node:timers/promises";
import { orThrow, Secret, uuidFrom } from "#core/base";
import {
  AllocationDetails,
  type AllocationReport,
  type ClientStatus,
  Job,
  Node,
  NodeReservedResources,
  NodeResources,
  TaskEvent,
  TaskState,
} from "#core/model";
import {
  type AllocationPush,
  MESSAGE_BYTES_MAX,
  methods,
  NODE_STREAM_VERSION,
  type NodeCredentials,
  NodeDown,
  NodeUp,
} from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary, encodeShortLived } from "#core/wire";
import { framed, MessageReader } from "#server/rpc";
import { realRandom } from "./machine.ts";

/** The time for which a node collects reports before it sends them. A real client waits equally long. */
const REPORT_MS = 200;
const RECONNECT_MS = 1000;
const JOIN_ATTEMPTS_MAX = 30;
const unlimitedMemory = { take: () => true, release: () => undefined };

export interface NodeBehavior {
  /** Returns the status that the allocations of a job reach. The default is "running". */
  readonly fate?: (job: Job) => ClientStatus;
  /** The time between two heartbeats. By default, a node uses two thirds of the time that the server allows. */
  readonly heartbeatMs?: number;
  readonly datacenters?: number;
  readonly cpuMhz?: number;
  readonly memoryMib?: number;
  readonly devices?: NodeResources["devices"];
  /** The default is "global". */
  readonly region?: string;
}

export interface CrowdTotals {
  /** The allocations whose reports a server has confirmed. */
  reported: number;
  /** The heartbeats that a server has accepted. */
  heartbeats: number;
  /** The messages in both directions. */
  messages: number;
  lostStreams: number;
  slowestCallMs: number;
}

/** A simulated node. After any failure it opens a new stream, on which the server sends all its allocations again. */
export class CrowdNode {
  readonly #node: Node;
  readonly #credentials: NodeCredentials;
  readonly #behavior: NodeBehavior;
  readonly #connection: () => ClientHttp2Session;
  readonly #totals: CrowdTotals;
  readonly #waiting = new Map<number, (down: NodeDown | undefined) => void>();
  #stream: ClientHttp2Stream | undefined;
  #state: "joining" | "joined" | "left" = "joining";
  #heartbeat: NodeJS.Timeout | undefined;
  #reports: AllocationReport[] = [];
  #isReporting = false;
  #calls = 0;
  #trouble = "the stream has ended";

  constructor(number: number, behavior: NodeBehavior, connection: () => ClientHttp2Session, totals: CrowdTotals) {
    this.#node = nodeOf(number, behavior);
    this.#credentials = { nodeId: this.#node.id, secretId: this.#node.secretId };
    this.#behavior = behavior;
    this.#connection = connection;
    this.#totals = totals;
  }

  async join(): Promise<void> {
    for (let attempt = 0; attempt < JOIN_ATTEMPTS_MAX; attempt++) {
      if (this.#state === "left") return;
      this.#open();
      const isWatching =
        (await this.#call({ register: this.#node })) && (await this.#call({ watch: this.#credentials }));
      // The first pause is random, so that nodes that join together do not send their heartbeats together.
      if (isWatching && (await this.#beat(realRandom.fraction()))) return void (this.#state = "joined");
      await sleep(RECONNECT_MS);
    }
    throw new Error(`node ${this.#node.name} cannot join: ${this.#trouble}`);
  }

  leave(): void {
    this.#state = "left";
    this.#stream?.destroy();
  }

  #open(): void {
    const reader = new MessageReader(unlimitedMemory, MESSAGE_BYTES_MAX);
    const headers = { ":method": "POST", ":path": methods.nodeStream.path, "content-type": "application/grpc" };
    this.#stream = this.#connection()
      .request(headers)
      .on("data", (piece: Buffer) => orThrow(reader.read(piece)).forEach((message) => this.#read(message)))
      .on("error", (error: Error) => (this.#trouble = error.message))
      .on("close", () => this.#lost());
  }

  #lost(): void {
    this.#stream = undefined;
    this.#reports = [];
    clearTimeout(this.#heartbeat);
    for (const settle of this.#waiting.values()) settle(undefined);
    this.#waiting.clear();
    if (this.#state !== "joined") return;
    this.#state = "joining";
    this.#totals.lostStreams++;
    setTimeout(() => void this.join(), realRandom.below(RECONNECT_MS));
  }

  async #beat(shareOfPause = 1): Promise<boolean> {
    const answer = await this.#call({ heartbeat: { credentials: this.#credentials, status: "ready" } });
    if (!answer?.lease) return false;
    this.#totals.heartbeats++;
    const pauseMs = this.#behavior.heartbeatMs ?? (answer.lease.heartbeatTtlMs * 2) / 3;
    this.#heartbeat = setTimeout(() => void this.#beat(), pauseMs * shareOfPause);
    return true;
  }

  /** Sends a message and resolves with the server's answer, or with undefined if the stream ends first. */
  async #call(up: Partial<NodeUp>): Promise<NodeDown | undefined> {
    if (!this.#stream) return undefined;
    const callId = ++this.#calls;
    const { region = "global" } = this.#behavior;
    const envelope = { callId, version: NODE_STREAM_VERSION, region, remainingMs: 10_000 };
    this.#stream.write(framed([encodeShortLived(NodeUp, empty(NodeUp, Object.assign(envelope, up)))]));
    this.#totals.messages++;
    const sentMs = performance.now();
    const answer = await new Promise<NodeDown | undefined>((resolve) => this.#waiting.set(callId, resolve));
    this.#totals.slowestCallMs = Math.max(this.#totals.slowestCallMs, performance.now() - sentMs);
    return answer;
  }

  #read(bytes: Buffer): void {
    const down = orThrow(decodeBinary(NodeDown, bytes));
    this.#totals.messages++;
    if (down.allocations) return this.#run(down.allocations);
    if (down.failure) {
      this.#trouble = down.failure.message;
      return void this.#stream?.destroy();
    }
    this.#waiting.get(down.callId)?.(down);
    this.#waiting.delete(down.callId);
  }

  #run({ jobs, changed }: AllocationPush): void {
    const details = startedTaskDetails(Date.now());
    for (const { id, job, desiredStatus, clientStatus: known } of changed ?? []) {
      if (desiredStatus !== "run" || known !== "pending") continue;
      const clientStatus = this.#behavior.fate?.(orThrow(decodeBinary(Job, jobs?.[job] as Uint8Array))) ?? "running";
      this.#reports.push({ id, clientStatus, isHealthy: null, details, services: null });
    }
    if (this.#isReporting || this.#reports.length === 0) return;
    this.#isReporting = true;
    setTimeout(() => void this.#report(), REPORT_MS);
  }

  async #report(): Promise<void> {
    while (this.#reports.length > 0) {
      const reports = this.#reports.splice(0);
      const answer = await this.#call({ reports: { credentials: this.#credentials, reports } });
      if (answer) this.#totals.reported += reports.length;
    }
    this.#isReporting = false;
  }
}

const START_EVENTS = [
  ["Received", "Task received by client"],
  ["Task Setup", "Building Task Directory"],
  ["Started", "Task started by client"],
] as const;

/** Returns the details of a task that has just started. They have three events, like the report of a real node. */
export function startedTaskDetails(timeMs: number): Uint8Array {
  const events = START_EVENTS.map(([type, displayMessage]) =>
    empty(TaskEvent, { type, displayMessage, timeMs, details: {} }),
  );
  return encodeBinary(AllocationDetails, {
    clientDescription: "Tasks are running",
    taskStates: { main: empty(TaskState, { state: "running", startedAtMs: timeMs, events }) },
    networkStatus: null,
  });
}

function nodeOf(
  number: number,
  { datacenters = 1, cpuMhz = 4000, memoryMib = 8192, devices = null }: NodeBehavior,
): Node {
  const healthy = {
    attributes: null,
    detected: true,
    healthy: true,
    healthDescription: "",
    updateTimeMs: 0,
    taskSchema: "",
  };
  return empty(Node, {
    id: uuidFrom(realRandom),
    secretId: new Secret(uuidFrom(realRandom)),
    name: `crowd-${number}`,
    datacenter: `dc${1 + (number % datacenters)}`,
    nodePool: "default",
    schedulingEligibility: "eligible",
    drivers: { raw_exec: healthy, docker: healthy },
    nodeResources: empty(NodeResources, {
      cpu: { cpuShares: cpuMhz, totalCpuCores: 4, reservableCpuCores: null },
      memory: { memoryMb: memoryMib },
      disk: { diskMb: 100_000 },
      devices,
    }),
    reservedResources: empty(NodeReservedResources),
  });
}
