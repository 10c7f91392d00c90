import { type ClientHttp2Session, connect } from "node:http2";
import { connect as dial } from "node:net";
import { splitAddress } from "#server/peers";
import { CrowdNode, type CrowdTotals, type NodeBehavior } from "./crowd-node.ts";

/** The maximum number of nodes that join at once. More could overflow the listen backlog of a server. */
const JOINING_AT_ONCE = 250;

export interface CrowdOptions extends NodeBehavior {
  /** The RPC addresses of the servers. The connections are spread evenly over them. */
  readonly servers: readonly string[];
  readonly count: number;
  /** The number of nodes that share a connection. Real nodes have one each, but sharing saves CPU time in tests. */
  readonly nodesPerConnection?: number;
}

/** Many simulated nodes in one process. Each has a real stream to a server, but runs no tasks. */
export class Crowd {
  readonly totals: CrowdTotals = { reported: 0, heartbeats: 0, messages: 0, lostStreams: 0, slowestCallMs: 0 };
  readonly #options: CrowdOptions;
  readonly #connections: ClientHttp2Session[] = [];
  readonly #nodes: CrowdNode[] = [];

  private constructor(options: CrowdOptions) {
    this.#options = options;
  }

  /** Resolves when all nodes are ready. */
  static async join(options: CrowdOptions): Promise<Crowd> {
    const crowd = new Crowd(options);
    try {
      for (let left = options.count; left > 0; left -= JOINING_AT_ONCE)
        await Promise.all(Array.from({ length: Math.min(left, JOINING_AT_ONCE) }, () => crowd.#add()));
      return crowd;
    } catch (error) {
      crowd.leave();
      throw error;
    }
  }

  leave(): void {
    for (const node of this.#nodes) node.leave();
    for (const connection of this.#connections) connection.destroy();
  }

  #add(): Promise<void> {
    const number = this.#nodes.length;
    const node = new CrowdNode(number, this.#options, () => this.#connectionOf(number), this.totals);
    this.#nodes.push(node);
    return node.join();
  }

  #connectionOf(nodeNumber: number): ClientHttp2Session {
    const { servers, nodesPerConnection = 1 } = this.#options;
    const number = Math.floor(nodeNumber / nodesPerConnection);
    const known = this.#connections[number];
    if (known && !known.closed && !known.destroyed) return known;
    const socket = dial({ ...splitAddress(servers[number % servers.length] as string), noDelay: true });
    const connection = connect("http://server", { createConnection: () => socket, maxSessionMemory: 1024 });
    this.#connections[number] = connection.on("error", () => undefined);
    return connection;
  }
}
