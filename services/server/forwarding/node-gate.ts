import type { Duplex } from "node:stream";
import type { ByteStream } from "#server/rpc";
import type { LeaderRoute } from "./leader-route.ts";
import type { RelayKind } from "./relays.ts";

/** With fewer nodes, most bundles would contain a single heartbeat. */
const BUNDLED_NODES_MIN = 100;

type NodeMethod = Exclude<RelayKind, "http">;
type Handlers = Readonly<Record<NodeMethod, (stream: ByteStream) => void>>;

/** Lets only the leader serve the streams of nodes. A follower passes their messages on unchanged. */
export class NodeGate {
  readonly #route: LeaderRoute;
  readonly #handlers: Handlers;
  readonly #bundledNodesMin: number;
  #relayedNodes = 0;

  constructor(route: LeaderRoute, handlers: Handlers, bundledNodesMin = BUNDLED_NODES_MIN) {
    this.#bundledNodesMin = bundledNodesMin;
    this.#route = route;
    this.#handlers = handlers;
  }

  accept(method: NodeMethod, stream: ByteStream): void {
    if (this.#route.isAlone) this.serve(method, stream);
    else void this.#bringToLeader(method, stream);
  }

  /**
   * Serves a stream on this server. The stream is closed when the term ends, so that the node finds the next leader.
   */
  serve(method: NodeMethod, stream: ByteStream): void {
    const forget = this.#route.atEndOfTerm(() => stream.destroy());
    stream.on("close", forget);
    this.#handlers[method](stream);
  }

  async #bringToLeader(method: NodeMethod, stream: ByteStream): Promise<void> {
    stream.on("error", () => undefined);
    const reached = await this.#route.reach(method, stream.remoteAddress, () => !stream.destroyed);
    if (!reached.ok) stream.refuse(reached.failure.message);
    else if (reached.value !== "here") this.#splice(method, stream, reached.value);
    else if (!stream.destroyed) this.serve(method, stream);
  }

  #splice(method: NodeMethod, node: ByteStream, leader: Duplex): void {
    if (node.destroyed) return void leader.destroy();
    node.once("close", () => leader.destroy());
    leader.once("close", () => node.refuse("its connection to the leader has ended"));
    leader.pipe(node);
    if (method === "nodeStream") return this.#pipeInBatches(node, leader);
    // The leader limits the answers of nodes, and ends those that it has not asked for.
    if (method === "nodeCall") node.exemptBacklog();
    // The leader would take an orderly end for a complete answer.
    node.once("end", () => (node.refusal ? leader.destroy() : leader.end()));
    node.pipe(leader, { end: false });
  }

  #pipeInBatches(stream: ByteStream, leader: Duplex): void {
    const { batches, heartbeats } = this.#route;
    const relay = (message: Buffer): void => {
      if (!leader.writable) return;
      batches.beforeWrite(leader);
      if (!leader.write(message)) stream.pause();
    };
    const node = { stream, relay };
    this.#relayedNodes++;
    leader.on("drain", () => stream.resume());
    stream.once("end", () => leader.end()).once("close", () => this.#relayedNodes--);
    stream.on("data", (message: Buffer) => {
      if (this.#relayedNodes < this.#bundledNodesMin || !heartbeats.add(node, message)) relay(message);
    });
  }
}
