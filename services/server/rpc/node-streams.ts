import { err, ok, type Random, type Result, type Timers } from "#core/base";
import type { NodeAnswer, OpenRequest } from "#core/rpc";
import { answerBundles } from "./bundled-heartbeats.ts";
import type { ByteStream } from "./byte-stream.ts";
import { UnsentMemory } from "./memory.ts";
import { NodeCalls } from "./node-calls.ts";
import { NodeClaims } from "./node-claims.ts";
import { NodeStream, type NodeStreamOptions } from "./node-stream.ts";

/** With this many nodes, a server answers heartbeats in groups, because warm processor caches make each much cheaper. */
const GROUPED_NODES_MIN = 500;
const GROUP_MS = 100;

export interface NodeStreamsOptions extends Omit<NodeStreamOptions, "unsentMemory"> {
  readonly timers: Timers;
  readonly random: Random;
}

/** The streams of the nodes that are connected to this server. */
export class NodeStreams {
  readonly #options: NodeStreamsOptions & NodeStreamOptions;
  readonly #byNode = new Map<string, NodeStream>();
  readonly #calls: NodeCalls;
  #heartbeatTurn: Promise<void> | undefined;

  constructor(options: NodeStreamsOptions) {
    this.#calls = new NodeCalls(options);
    const claims = new NodeClaims(options, this.#calls);
    this.#options = {
      ...options,
      unsentMemory: new UnsentMemory(),
      heartbeatTurn: () => this.#nextHeartbeatTurn(),
      claim: (credentials, stream) => claims.claim(credentials, stream),
    };
  }

  /** Accepts a new stream from a node. */
  accept(stream: ByteStream): void {
    new NodeStream(stream, this.#options, (nodeId, node) => this.#proven(nodeId, node)).start();
  }

  /** Accepts the stream on which a follower sends the heartbeats of its nodes. */
  acceptHeartbeats(stream: ByteStream): void {
    answerBundles(stream, this.#options);
  }

  /** Accepts a call with which a node answers a request. */
  acceptCall(stream: ByteStream): void {
    this.#calls.accept(stream);
  }

  holds(nodeId: string): boolean {
    return this.#byNode.has(nodeId);
  }

  /** Sends a request to a node. Fails with `no_path` if the node is not connected to this server. */
  ask(nodeId: string, nodeRequest: Partial<OpenRequest>, signal: AbortSignal): Promise<Result<NodeAnswer>> {
    const stream = this.#byNode.get(nodeId);
    if (!stream)
      return Promise.resolve(
        err("no_path", "No path to node", { hint: `node ${nodeId} is not connected: see \`drover node status\`` }),
      );
    return this.#calls.ask((open) => stream.ask(open), nodeRequest, { signal, ended: stream.ended });
  }

  #nextHeartbeatTurn(): Promise<void> | undefined {
    if (this.#byNode.size < GROUPED_NODES_MIN) return undefined;
    return (this.#heartbeatTurn ??= new Promise((resolve) => {
      this.#options.timers.after(GROUP_MS, () => {
        this.#heartbeatTurn = undefined;
        resolve();
      });
    }));
  }

  /** Registers the stream of an authenticated node. It replaces any other stream of that node. */
  #proven(nodeId: string, stream: NodeStream): Disposable {
    const older = this.#byNode.get(nodeId);
    this.#byNode.set(nodeId, stream);
    if (older !== stream) older?.end(ok(undefined));
    return {
      [Symbol.dispose]: () => {
        if (this.#byNode.get(nodeId) === stream) this.#byNode.delete(nodeId);
      },
    };
  }
}
