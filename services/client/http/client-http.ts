import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { pipeline } from "node:stream/promises";
import { gzipSync } from "node:zlib";
import {
  type AgentShare,
  callerHeaders,
  CHANNEL_IS_OFF,
  Connections,
  corsHeaders,
  type EndpointName,
  type HostNames,
  type MetricsAnswer,
  type ReadUiFile,
  refuseCaller,
  routeOf,
} from "#core/api";
import { err, type Failure, httpStatus, ok, type Result } from "#core/base";
import { indentJson } from "#core/wire";
import { AgentAccess } from "./agent-access.ts";
import { createProxyServer, forwardRequest, forwardUpgrade, noPath, refuse, refuseUpgrade } from "./forward.ts";
import { type DiagnosisPorts, OwnDiagnosis } from "./own-diagnosis.ts";
import { inShares, type ToServer } from "./shares.ts";
import { TASK_HEADER } from "./task-api.ts";

const CONNECTIONS_MAX = 1_024;
const SERVER_ADDRESS = /^([\w.-]+|\[[\da-f:.]+\])(:\d+)?$/i;

export interface ClientHttpPorts extends DiagnosisPorts {
  /** The body of `/v1/agent/self` as JSON. */
  readonly self: () => string;
  readonly health: () => { readonly ok: boolean; readonly message: string };
  readonly metrics: (format: string) => Promise<MetricsAnswer>;
  readonly uiEnabled: boolean;
  readonly readUiFile: ReadUiFile;
  readonly servers: () => readonly string[];
  readonly setServers: (addresses: readonly string[]) => void;
  /** Opens a connection to a server's HTTP API. Returns undefined if there is none. */
  readonly toServer: (share: AgentShare) => Duplex | undefined;
  /** The names under which browsers may call this agent. */
  readonly hostNames: HostNames;
  /** The setting `limits.http_max_conns_per_client`. 0 means that there is no limit. */
  readonly connectionsPerAddress: number;
}

/**
 * The HTTP server of an agent that does not run a server. It answers requests about the agent itself, and forwards all
 * others to a server.
 */
export class ClientHttp {
  readonly #ports: ClientHttpPorts;
  readonly #toServer: ToServer;
  readonly #access: AgentAccess;
  readonly #diagnosis: OwnDiagnosis;
  readonly #server: Server;
  readonly #connections: Connections;
  readonly #webSockets = new Set<Duplex>();

  constructor(ports: ClientHttpPorts) {
    this.#ports = ports;
    this.#toServer = inShares(ports.toServer);
    this.#access = new AgentAccess(this.#toServer, ports.aclEnabled);
    this.#diagnosis = new OwnDiagnosis(ports, this.#access);
    this.#server = createProxyServer((request, response) => this.#answer(request, response));
    // By default, Node silently drops headers after the first thousand, which could hide `Origin` from the checks.
    this.#server.maxHeadersCount = 0;
    this.#connections = new Connections(ports.connectionsPerAddress, CONNECTIONS_MAX);
    this.#server.maxConnections = this.#connections.listenerMax;
    this.#server.on("connection", (socket) => this.#connections.opened(socket));
    this.#server.on("upgrade", (request, socket, head) => this.#upgrade(request, socket, head));
  }

  /** Resolves with the port on which the server listens. */
  listen(host: string, port: number, tls?: { secureHttp(listener: Server): void }): Promise<Result<number>> {
    tls?.secureHttp(this.#server);
    return new Promise((resolve) => {
      this.#server.once("error", (error: NodeJS.ErrnoException) => {
        const isTaken = error.code === "EADDRINUSE";
        const hint = isTaken
          ? "another process holds the port; choose one with -http-port or ports.http"
          : "check bind_addr and the addresses block in the configuration";
        resolve(err("io", `HTTP address ${host}:${port}: ${error.message}`, { cause: error, hint }));
      });
      this.#server.listen({ host, port }, () => {
        const bound = this.#server.address();
        resolve(ok(typeof bound === "object" && bound !== null ? bound.port : port));
      });
    });
  }

  /** Accepts a connection that did not come through the listening socket. */
  connected(socket: Duplex): void {
    this.#server.emit("connection", socket);
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    for (const socket of this.#webSockets) socket.destroy();
    await closed;
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    const unwelcome = this.#refusalOf(request);
    if (unwelcome !== undefined) {
      response.setHeader("Connection", "close");
      return refuse(response, httpStatus(unwelcome.code), unwelcome.message, unwelcome.hint ?? "");
    }
    const path = (request.url ?? "/").split("?", 1)[0] ?? "";
    for (const [name, value] of Object.entries(corsHeaders(path, request.headers, this.#ports.hostNames)))
      response.setHeader(name, value);
    if (request.method === "GET" && path === "/v1/agent/self")
      return void this.#ifAllowed(request, response, () => this.#json(response, 200, this.#ports.self()));
    if (request.method === "GET" && path === "/v1/agent/health") return this.#health(request, response);
    if (request.method === "GET" && path === "/v1/metrics") return this.#metrics(request, response);
    if (request.method === "GET" && path.startsWith("/ui/")) return this.#uiFile(request, response, path);
    if (path === "/v1/agent/servers")
      return void this.#ifAllowed(request, response, () => this.#servers(request, response));
    const question = this.#diagnosis.questionOf(request.method ?? "", path, queryOf(request));
    if (question) return void this.#diagnosis.answer(question, request, response);
    if (!path.startsWith("/v1/client/")) return this.#forward(request, response, request.url ?? "/");
    // Add `node_id` to the query. Without it, the server would answer for its own node.
    const query = queryOf(request);
    const nodeId = query.get("node_id") || this.#ports.nodeId();
    if (nodeId === undefined) return refuse(response, 503, "the client is starting", "try again in a few seconds");
    query.set("node_id", nodeId);
    this.#forward(request, response, `${path}?${query.toString()}`);
  }

  async #ifAllowed(
    request: IncomingMessage,
    response: ServerResponse,
    answer: () => void,
    like: EndpointName = request.method === "GET" ? "agent.access.read" : "agent.access.write",
  ): Promise<void> {
    const refusal = await this.#access.refusalOf(request, like);
    if (refusal) refuse(response, httpStatus(refusal.code), refusal.message, refusal.hint ?? "");
    else answer();
  }

  #health(request: IncomingMessage, response: ServerResponse): void {
    const client = this.#ports.health();
    const answer = (): void => this.#json(response, client.ok ? 200 : 500, JSON.stringify({ client }));
    this.#answerOpenly(request, response, answer);
  }

  #metrics(request: IncomingMessage, response: ServerResponse): void {
    const send = async (): Promise<void> => {
      const { status, contentType, body } = await this.#ports.metrics(queryOf(request).get("format") ?? "");
      response.writeHead(status, { ...this.#ports.responseHeaders, "Content-Type": contentType });
      await pipeline(typeof body === "string" ? [body] : body, response);
    };
    this.#answerOpenly(request, response, () => void send().catch(() => response.destroy()));
  }

  /** Serves the UI even while no server answers, so that it can say so. */
  #uiFile(request: IncomingMessage, response: ServerResponse, path: string): void {
    const send = async (): Promise<void> => {
      const acceptsGzip = request.headers["accept-encoding"]?.includes("gzip") ?? false;
      const { status, headers, body } = await this.#ports.readUiFile(path.slice("/ui/".length), acceptsGzip);
      response.writeHead(status, { Vary: "Accept-Encoding", ...this.#ports.responseHeaders, ...headers }).end(body);
    };
    this.#answerOpenly(request, response, () => void send().catch(() => response.destroy()));
  }

  #answerOpenly(request: IncomingMessage, response: ServerResponse, answer: () => void): void {
    // A request from a task needs a valid token but no permission. The endpoint `regions.list` has the same rule.
    if (TASK_HEADER in request.headers) void this.#ifAllowed(request, response, answer, "regions.list");
    else answer();
  }

  #servers(request: IncomingMessage, response: ServerResponse): void {
    if (request.method === "GET") return this.#json(response, 200, JSON.stringify(this.#ports.servers().toSorted()));
    if (request.method !== "PUT" && request.method !== "POST") return refuse(response, 405, "Invalid method", "");
    const addresses = queryOf(request).getAll("address");
    const hint = "write each address as HOST or HOST:PORT";
    if (addresses.length === 0) return refuse(response, 400, "missing server address", hint);
    const wrong = addresses.find((address) => !SERVER_ADDRESS.test(address) || !URL.canParse(`rpc://${address}`));
    if (wrong !== undefined) return refuse(response, 400, `${JSON.stringify(wrong)} is not an address`, hint);
    this.#ports.setServers(addresses);
    response.writeHead(200, this.#ports.responseHeaders).end();
  }

  #upgrade(request: IncomingMessage, caller: Duplex, head: Buffer): void {
    this.#webSockets.add(caller);
    caller.on("error", () => undefined).once("close", () => this.#webSockets.delete(caller));
    const route = routeOf("GET", request.url?.split("?", 1)[0] ?? "");
    const isOff = !this.#ports.uiEnabled && route.kind === "endpoint" && route.name === "agent.channel";
    const unwelcome = this.#refusalOf(request) ?? (isOff ? CHANNEL_IS_OFF : undefined);
    if (unwelcome) return refuseUpgrade(caller, httpStatus(unwelcome.code), unwelcome.message);
    const server = this.#toServer(request);
    if (!server) return refuseUpgrade(caller, 500, "No path to region");
    forwardUpgrade(request, caller, head, server);
  }

  #refusalOf({ method = "GET", headers, url = "/", socket }: IncomingMessage): Failure | undefined {
    return (
      this.#connections.refusalOf(socket) ?? refuseCaller(callerHeaders(method, headers, url), this.#ports.hostNames)
    );
  }

  #json(response: ServerResponse, status: number, body: string): void {
    const pretty = queryOf(response.req).get("pretty");
    const text = pretty === null || pretty === "0" ? body : `${indentJson(body)}\n`;
    const headers = { Vary: "Accept-Encoding", ...this.#ports.responseHeaders, "Content-Type": "application/json" };
    if (!response.req.headers["accept-encoding"]?.includes("gzip")) response.writeHead(status, headers).end(text);
    else response.writeHead(status, { ...headers, "Content-Encoding": "gzip" }).end(gzipSync(text));
  }

  #forward(request: IncomingMessage, response: ServerResponse, path: string): void {
    const socket = this.#toServer(request);
    if (!socket) return noPath(response, "no server is known");
    forwardRequest(request, response, socket, path);
  }
}

function queryOf({ url = "" }: IncomingMessage): URLSearchParams {
  return new URLSearchParams(url.includes("?") ? url.slice(url.indexOf("?")) : "");
}
