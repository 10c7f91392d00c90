import type { Duplex } from "node:stream";
import type { ByteStream } from "#server/rpc";
import type { LeaderRoute } from "./leader-route.ts";
import type { RelayKind } from "./relays.ts";

type NodeMethod = Exclude<RelayKind, "http">;
type Handlers = Readonly<Record<NodeMethod, (stream: ByteStream) => void>>;

/** Lets only the leader serve the streams of nodes. A follower copies their messages without decoding them. */
export class NodeGate {
  readonly #route: LeaderRoute;
  readonly #handlers: Handlers;

  constructor(route: LeaderRoute, handlers: Handlers) {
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
    else if (reached.value !== "here") this.#relay(method, stream, reached.value);
    else if (!stream.destroyed) this.serve(method, stream);
  }

  #relay(method: NodeMethod, node: ByteStream, leader: Duplex): void {
    if (method === "nodeStream") node.on("data", () => this.#route.batches.beforeWrite(leader));
    splice(node, leader);
  }
}

function splice(node: ByteStream, leader: Duplex): void {
  if (node.destroyed) return void leader.destroy();
  node.once("close", () => leader.destroy());
  leader.once("close", () => node.refuse("its connection to the leader has ended"));
  node.pipe(leader).pipe(node);
}
