import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { CallerQuota } from "#core/api";
import { createProxyServer, forwardRequest, forwardUpgrade, refuse, refuseUpgrade } from "./forward.ts";

/** Servers demand a token for a request with this header, even while access control is off. */
export const TASK_HEADER = "x-drover-task-api";

const JOB_CONNECTIONS_MAX = 256;
const NODE_CONNECTIONS_MAX = 1024;
const JOB_REQUESTS_MAX = 64;
/**
 * The maximum number of open requests from all tasks of the node. It stays below the 150 blocking queries that a server
 * allows them by default.
 */
const NODE_REQUESTS_MAX = 128;
/** Namespaces that use little may exceed the limits of the node, so that the jobs of one team cannot lock out the others. */
const CONNECTION_RESERVE = { each: 32, all: 256 };
const REQUEST_RESERVE = { each: 6, all: 20 };
/**
 * The maximum number of headers in a task's request. Node ignores all headers after roughly the first thousand, so
 * without this limit a task could make the API overlook `TASK_HEADER`, which is added last.
 */
const HEADERS_MAX = 100;
const TOO_MANY = "the tasks of this job or this node have too many open requests";

/** The job of a task, or the parent that has launched that job. */
interface TaskOwner {
  readonly namespace: string;
  readonly jobId: string;
}

interface TaskConnection {
  readonly owner: TaskOwner;
  readonly requests: Set<Duplex>;
}

class OwnerQuota {
  readonly #jobs: CallerQuota;
  readonly #namespaces: CallerQuota;

  constructor(jobMax: number, nodeMax: number, reserve: typeof REQUEST_RESERVE) {
    this.#jobs = new CallerQuota(jobMax);
    this.#namespaces = new CallerQuota(nodeMax, nodeMax, reserve);
  }

  take({ namespace, jobId }: TaskOwner): boolean {
    const job = `${namespace}/${jobId}`;
    return this.#jobs.held(job) < this.#jobs.each && this.#namespaces.take(namespace) && this.#jobs.take(job);
  }

  release({ namespace, jobId }: TaskOwner): void {
    this.#jobs.release(`${namespace}/${jobId}`);
    this.#namespaces.release(namespace);
  }
}

/** Passes the requests from the sockets of all tasks to the HTTP API of this agent, and marks where they come from. */
export class TaskApi {
  readonly #connect: () => Duplex;
  readonly #connections = new WeakMap<Duplex, TaskConnection>();
  readonly #connectionQuota = new OwnerQuota(JOB_CONNECTIONS_MAX, NODE_CONNECTIONS_MAX, CONNECTION_RESERVE);
  readonly #requestQuota = new OwnerQuota(JOB_REQUESTS_MAX, NODE_REQUESTS_MAX, REQUEST_RESERVE);
  #server: Server | undefined;

  constructor(connect: () => Duplex) {
    this.#connect = connect;
  }

  serve(socket: Duplex, owner: TaskOwner): void {
    if (!this.#connectionQuota.take(owner)) return void socket.destroy();
    const requests = new Set<Duplex>();
    this.#connections.set(socket, { owner, requests });
    socket
      .on("error", () => undefined)
      .once("close", () => {
        this.#connectionQuota.release(owner);
        for (const request of requests) request.destroy();
      });
    this.#server ??= this.#createServer();
    this.#server.emit("connection", socket);
  }

  #createServer(): Server {
    const server = createProxyServer((request, response) => this.#answer(request, response));
    server.maxHeadersCount = HEADERS_MAX;
    server.on("upgrade", (request, caller, head) => {
      const api = this.#admit(request);
      if (api) forwardUpgrade(request, caller, head, api);
      else refuseUpgrade(caller, 429, TOO_MANY);
    });
    // This server never listens on a port, but Node enforces request timeouts only after the `listening` event.
    server.emit("listening");
    return server;
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    const api = this.#admit(request);
    if (!api) return refuse(response, 429, TOO_MANY, "use fewer blocking queries and streams");
    try {
      forwardRequest(request, response, api, request.url ?? "/");
    } catch {
      // Node's client throws for some requests that its server accepts.
      request.socket.destroy();
    }
  }

  /**
   * Adds `TASK_HEADER` to a request and opens the connection for forwarding it. Returns undefined if too many requests
   * are open.
   */
  #admit({ socket, headers }: IncomingMessage): Duplex | undefined {
    const { owner, requests } = this.#connections.get(socket) as TaskConnection;
    if (!this.#requestQuota.take(owner)) return undefined;
    headers[TASK_HEADER] = "true";
    const api = this.#connect();
    requests.add(api);
    return api.once("close", () => {
      requests.delete(api);
      this.#requestQuota.release(owner);
    });
  }
}
