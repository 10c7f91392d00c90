import type { EventEmitter } from "node:events";
import { IncomingMessage, type Server } from "node:http";
import { type Duplex, Readable } from "node:stream";
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from "fastify";
import { unknownCaller } from "#core/acl";
import {
  ALL_REGIONS,
  bodyBytesMax,
  callerHeaders,
  callerOf,
  Connections,
  corsHeaders,
  CSI_SECRETS_HEADER,
  type EndpointName,
  endpoints,
  isDiagnosis,
  offersCors,
  type PathParams,
  Pipelining,
  preflightHeaders,
  refuseCaller,
  type Route,
  routeOf,
  upgradingOnlyWebSockets,
} from "#core/api";
import { assert, err, type Failure, failure, failureOf, ok, type Result } from "#core/base";
import { Turns } from "#server/forwarding";
import { type Credentials, credentialsOf, isUnknownSecret, TASK_HEADER } from "./access/authenticator.ts";
import { Guard } from "./access/guard.ts";
import { AnswerMemory } from "./answer-memory.ts";
import { Bodies, refuseUpload } from "./body.ts";
import { AGENT_NODE_HEADER, bringToLeader, type Exchange, needsLeader } from "./forward.ts";
import { redirect } from "./handlers/agent.ts";
import type { ObservedRequest } from "./observer.ts";
import type { HttpPorts } from "./ports.ts";
import { destinationOf, needsLargeJob } from "./regions/destination.ts";
import { Everywhere, prepareEverywhere } from "./regions/everywhere.ts";
import { bringToRegion, noteArrival } from "./regions/forward.ts";
import { consultAuthority } from "./regions/shared-rules.ts";
import { failed, type Reply, text, type Upgrade } from "./reply.ts";
import { type ApiRequest, readRequest, requestIdOf } from "./request.ts";
import { respond } from "./respond.ts";
import { ANSWER_PART_BYTES, cutOffStalledReader, partsOfAnswer } from "./slow-readers.ts";
import { SlowUploads } from "./slow-uploads.ts";
import { WebSockets } from "./websockets.ts";

const HEADER_TIMEOUT_MS = 5000;
const REQUEST_TIMEOUT_MS = 60_000;
const KEEP_ALIVE_MS = 72_000;
const CONNECTIONS_MAX = 16_384;
/** The maximum time that a request waits for a server that is still starting. */
const STARTING_MS = 5000;
const NO_SENTINEL = failure("enterprise_only", "Nomad Enterprise only endpoint", {
  hint: "Drover's admission policies are written in CEL; `drover policy init` writes an example",
});
const ACL_DISABLED = failure("bad_request", "ACL support disabled", {
  hint: "set acl { enabled = true } in the configuration of the agents, or start them with -acl-enabled",
});

/** The endpoint that a request is for, and its parameters. */
interface Target {
  readonly endpoint: EndpointName;
  readonly params: PathParams;
  readonly url: SplitUrl;
}

/** A request that stores its own target. A `WeakMap` from requests to targets would slow down the garbage collector. */
class RoutedMessage extends IncomingMessage {
  target: Target | undefined;
}

function targetOf({ raw }: FastifyRequest): Target | undefined {
  return (raw as RoutedMessage).target;
}

/** The HTTP API on one address. */
export class HttpServer {
  readonly #ports: HttpPorts;
  readonly #app: FastifyInstance;
  readonly #openRequests = new Set<AbortController>();
  readonly #sharedSignals = new WeakMap<Duplex, AbortSignal>();
  readonly #connections: Connections;
  readonly #bodies: Bodies;
  readonly #slowUploads: SlowUploads;
  readonly #guard: Guard;
  readonly #everywhere: Everywhere;
  readonly #webSockets = new WebSockets();
  #isCurrent = false;

  constructor(ports: HttpPorts) {
    this.#ports = ports;
    this.#connections = new Connections(ports.connectionsPerAddress);
    this.#bodies = new Bodies(ports.timers);
    this.#guard = new Guard(ports);
    this.#everywhere = new Everywhere(ports, this.#guard);
    this.#app = this.#build();
    this.#slowUploads = new SlowUploads(this.#app.server);
  }

  /** Resolves with the port on which the server listens. */
  async listen(host: string, port: number, tls?: { secureHttp(listener: Server): void }): Promise<Result<number>> {
    tls?.secureHttp(this.#app.server);
    try {
      // For "localhost", Fastify would open a second listener, which would not use TLS.
      await this.#app.listen({ host: tls && host === "localhost" ? "127.0.0.1" : host, port });
      const bound = this.#app.server.address();
      return ok(typeof bound === "object" && bound !== null ? bound.port : port);
    } catch (error) {
      const code = (error as NodeJS.ErrnoException).code;
      return err("io", `HTTP address ${host}:${port}: ${failureOf(error).message}`, {
        cause: failureOf(error),
        hint:
          code === "EADDRINUSE"
            ? "another process holds the port; choose one with -http-port or ports.http"
            : "check bind_addr and the addresses block in the configuration",
      });
    }
  }

  /** Accepts a connection that did not come through the listening socket. */
  connected(socket: Duplex): void {
    this.#app.server.emit("connection", socket);
  }

  /** Ends streams and blocking queries, and then closes the server. */
  async close(): Promise<void> {
    for (const request of this.#openRequests) request.abort();
    this.#webSockets.close();
    this.#app.server.closeAllConnections();
    await this.#app.close();
  }

  #build(): FastifyInstance {
    const app = fastify({
      http: { IncomingMessage: upgradingOnlyWebSockets(class extends RoutedMessage {}) },
      requestTimeout: REQUEST_TIMEOUT_MS,
      keepAliveTimeout: KEEP_ALIVE_MS,
      connectionTimeout: 0,
      forceCloseConnections: true,
      exposeHeadRoutes: false,
      // The table in core/api finds the endpoint instead of Fastify, because ids in paths may contain slashes.
      rewriteUrl: () => "/",
      // No route has a schema. Without this option, Fastify would still load its schema compilers, which takes long.
      schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
    });
    app.server.headersTimeout = HEADER_TIMEOUT_MS;
    app.server.maxConnections = CONNECTIONS_MAX;
    app.server.on("connection", (socket) => this.#connections.opened(socket));
    app.server.on("connection", (socket) => this.#ports.observer?.connected(socket));
    app.server.on("upgrade", (request, socket, head) => {
      const response = this.#webSockets.adopt(request, socket, head);
      if (response) app.routing(request, response);
    });
    const pipelining = new Pipelining();
    const turns = new Turns(setImmediate);
    app.addHook("onRequest", ({ raw: { socket } }, reply, next) =>
      pipelining.inTurn(socket, reply.raw, () => turns.add(() => socket.destroyed || next())),
    );
    app.addHook("onRequest", (request, reply, next) => {
      const answer = this.#answerAtOnce(request, reply);
      if (answer === undefined) next();
      else this.#send(request, reply, answer).catch(next);
    });
    app.removeAllContentTypeParsers();
    app.addContentTypeParser("*", (request: FastifyRequest, payload: IncomingMessage) => {
      const endpoint = targetOf(request)?.endpoint;
      if (endpoint && "streamsBody" in endpoints[endpoint])
        return Promise.resolve(refuseUpload(payload, bodyBytesMax(endpoint)));
      return this.#bodies.read(
        payload,
        callerOf(request.raw.socket),
        endpoint === undefined ? 0 : bodyBytesMax(endpoint),
      );
    });
    app.setErrorHandler((error, request, reply) => this.#send(request, reply, this.#refuse(error)));
    app.route({
      method: ["GET", "PUT", "POST", "DELETE", "PATCH", "HEAD", "OPTIONS"],
      url: "/",
      handler: async (request, reply) => {
        const observed = this.#observe(request, reply);
        const answer = await this.#handle(request, reply);
        if (answer === "forwarded") return void reply.hijack();
        observed?.answeredHere(answer.kind === "upgrade" ? 0 : Number(answer.headers?.["X-Nomad-Index"] ?? 0));
        return answer.kind === "upgrade" ? this.#upgrade(request, reply, answer) : this.#send(request, reply, answer);
      },
    });
    app.setNotFoundHandler((request, reply) => this.#send(request, reply, text("Invalid method", 405)));
    return app;
  }

  #observe(request: FastifyRequest, reply: FastifyReply): ObservedRequest | undefined {
    const target = targetOf(request);
    const isBlocking = Number(target?.url.query.get("index")) > 0;
    return target && this.#ports.observer?.began(target.endpoint, request.raw, reply.raw, isBlocking);
  }

  #refuse(error: unknown): Reply {
    const status = (error as { readonly statusCode?: number }).statusCode ?? 500;
    if (status < 500) return text(failureOf(error).message, status);
    this.#ports.report(failureOf(error));
    return failed(failure("internal", "internal error: see the agent's log"));
  }

  /**
   * Returns the reply to a request that is refused or redirected before its body is read. For any other request, it
   * records the endpoint and returns undefined.
   */
  #answerAtOnce(request: FastifyRequest, reply: FastifyReply): Reply | undefined {
    const { method, headers } = request;
    const crowded = this.#connections.refusalOf(request.raw.socket);
    if (crowded !== undefined) return unwelcome(crowded);
    const foreign = refuseCaller(callerHeaders(method, headers, request.originalUrl), this.#ports.hostNames);
    if (foreign !== undefined) return unwelcome(foreign);
    const url = splitUrl(request.originalUrl);
    if (url.rawPath.includes("//")) return redirect(url.rawPath.replace(/\/{2,}/g, "/") + url.search);
    // These headers are set on the raw response, so that an answer that comes from the leader has them too.
    for (const [name, value] of Object.entries(corsHeaders(url.path, headers, this.#ports.hostNames)))
      reply.raw.setHeader(name, value);
    const preflight = preflightHeaders(method, url.path, headers);
    if (preflight) return { kind: "empty", status: 204, headers: preflight };
    const route = routeOf(method, url.rawPath);
    if (route.kind === "unknown" && /^\/v1\/(?:(?:client\/)?allocation|agent\/keyring)\//.test(url.path))
      return text("resource not found", 404);
    if (route.kind === "enterprise" && url.path.startsWith("/v1/sentinel/")) return failed(NO_SENTINEL);
    if (route.kind !== "endpoint") return this.#withoutEndpoint(route.kind);
    if ("needsAcl" in endpoints[route.name] && !this.#ports.aclEnabled) return failed(ACL_DISABLED);
    if (this.#webSockets.isAskedBy(request.raw) && endpoints[route.name].kind !== "websocket")
      return text(`${url.path} does not offer a WebSocket`, 400);
    (request.raw as RoutedMessage).target = { endpoint: route.name, params: route.params, url };
    return undefined;
  }

  #withoutEndpoint(kind: Exclude<Route["kind"], "endpoint">): Reply {
    if (kind === "unknown") return { kind: "empty", status: 404 };
    if (kind === "enterprise") return text("Nomad Enterprise only endpoint", 501);
    return text("Invalid method", 405);
  }

  async #handle(request: FastifyRequest, reply: FastifyReply): Promise<Reply | Upgrade | "forwarded"> {
    const target = targetOf(request);
    assert(target !== undefined, "a request without an endpoint was answered at once");
    const body = (request.body ?? Buffer.alloc(0)) as Buffer | Reply;
    if ("kind" in body) return body;
    const { endpoint, params, url } = target;
    const parsed = readRequest({
      endpoint,
      method: request.method,
      params,
      query: (name) => url.query.get(name) ?? undefined,
      search: url.search,
      queryAll: (name) => url.query.getAll(name),
      body: body.toString("utf8"),
      bodyBytes: body,
      upload: "streamsBody" in endpoints[endpoint] ? request.raw : undefined,
      nodeCredentials: request.headers["x-drover-node"]?.toString(),
      csiSecrets: request.headers[CSI_SECRETS_HEADER]?.toString(),
      agentNodeId: (request.headers[AGENT_NODE_HEADER]?.toString() ?? this.#ports.clients.ownNodeId()) || undefined,
      address: callerOf(request.raw.socket),
      requestId: requestIdOf(request.headers),
      caller: unknownCaller,
      isFromTask: TASK_HEADER in request.headers,
      acceptsGzip: acceptsGzip(request),
      signal: endpoint === "variable.put" ? this.#sharedSignalOf(request.raw) : this.#signalOf(request.raw, reply.raw),
      memory: this.#memoryOf(request.raw, reply),
    });
    if (!parsed.ok) return failed(parsed.failure);
    if (parsed.value.upload) this.#slowUploads.allow(request.raw, reply.raw);
    noteArrival(parsed.value, reply.raw, this.#ports);
    const isWebSocket = this.#webSockets.isAskedBy(request.raw);
    return this.#answer(parsed.value, {
      url: request.originalUrl,
      incoming: request.raw,
      response: reply.raw,
      isWebSocket,
    });
  }

  /** Answers a request here, or forwards it to another region, to the leader, or to the authority for the shared rules. */
  async #answer(request: ApiRequest, exchange: Exchange): Promise<Reply | Upgrade | "forwarded"> {
    const ports = this.#ports;
    const credentials = credentialsOf(exchange.incoming.headers);
    if (needsLargeJob(request, ports) && !this.#guard.maySendJobs(request, credentials)) {
      const answer = await this.#answerStranger(request, credentials, exchange);
      if (answer) return answer;
    }
    const region = destinationOf(request, ports);
    const bring = this.#bring(region, request, exchange);
    if (bring) {
      const place = await bring;
      if (!place.ok) return failed(place.failure);
      if (place.value === "forwarded") return place.value;
    }
    const readsTokens = this.#guard.authenticates(request, credentials);
    const current = await this.#awaitCurrent(request, readsTokens);
    if (!current.ok) return failed(current.failure);
    if (ports.sharedRules.authority.authoritativeRegion !== ports.region) {
      const place = await consultAuthority(request, readsTokens ? credentials.token : "", exchange, ports);
      if (!place.ok) return failed(place.failure);
      if (place.value === "forwarded") return place.value;
    }
    if (region === ALL_REGIONS) return this.#everywhere.answer(request, exchange.url, credentials);
    return this.#guard.answer(request, credentials, exchange.response);
  }

  /**
   * Refuses a large job without parsing it. Only the leader decides that, with the newest tokens, so the result is
   * undefined if the caller turns out to be permitted.
   */
  async #answerStranger(
    request: ApiRequest,
    credentials: Credentials,
    exchange: Exchange,
  ): Promise<Reply | Upgrade | "forwarded" | undefined> {
    const { region, state, sharedRules } = this.#ports;
    const place = await this.#bring(region, request, exchange);
    if (place?.ok === false) return failed(place.failure);
    if (place?.value === "forwarded") return place.value;
    const current = await this.#awaitCurrent(request, true);
    if (!current.ok) return failed(current.failure);
    if (isUnknownSecret(credentials.token, state.store())) await sharedRules.catchUp();
    if (this.#guard.maySendJobs(request, credentials)) return undefined;
    return this.#guard.answer(request, credentials, exchange.response);
  }

  /** Forwards a request to its region or to the leader. Returns undefined if it is clear that this server answers. */
  #bring(region: string, request: ApiRequest, exchange: Exchange): Promise<Result<"here" | "forwarded">> | undefined {
    const ports = this.#ports;
    if (region === ALL_REGIONS) return prepareEverywhere(request, exchange, ports);
    if (region !== ports.region) return bringToRegion(region, request, exchange, ports);
    return !ports.route.isAlone && needsLeader(request) ? bringToLeader(request, exchange, ports) : undefined;
  }

  /** Delays a request that reads the state until the server has applied its log after a start. */
  async #awaitCurrent({ endpoint, options }: ApiRequest, readsTokens: boolean): Promise<Result<void>> {
    const isLocal = endpoints[endpoint].kind === "local" || isDiagnosis(endpoint);
    if (this.#isCurrent || (isLocal && !readsTokens)) return ok(undefined);
    const current = await this.#ports.state.current(options.minIndex > 0 ? options.waitMs : STARTING_MS);
    this.#isCurrent ||= current.ok;
    return current;
  }

  /** Returns a signal that aborts if the caller hangs up or the server stops before `owner` closes. */
  #signalOf(raw: IncomingMessage, owner: EventEmitter): AbortSignal {
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    raw.socket.once("close", abort);
    this.#openRequests.add(controller);
    owner.once("close", () => {
      raw.socket.removeListener("close", abort);
      this.#openRequests.delete(controller);
    });
    return controller.signal;
  }

  /**
   * Returns one signal per connection. Signals are expensive to create, so frequent requests that add no listeners
   * share one.
   */
  #sharedSignalOf(raw: IncomingMessage): AbortSignal {
    const signal = this.#sharedSignals.get(raw.socket) ?? this.#signalOf(raw, raw.socket);
    this.#sharedSignals.set(raw.socket, signal);
    return signal;
  }

  #memoryOf(raw: IncomingMessage, reply: FastifyReply): AnswerMemory {
    const memory = new AnswerMemory(this.#ports.listLengths, callerOf(raw.socket));
    if (raw.socket.destroyed) memory.close();
    else reply.raw.once("close", () => memory.close());
    return memory;
  }

  async #upgrade(request: FastifyRequest, reply: FastifyReply, upgrade: Upgrade): Promise<FastifyReply | undefined> {
    if (!this.#webSockets.isAskedBy(request.raw))
      return this.#send(request, reply, failed(failure("invalid", "websocket connection not found in context")));
    reply.hijack();
    await this.#webSockets.accept(request.raw, upgrade);
    return undefined;
  }

  async #send(request: FastifyRequest, reply: FastifyReply, answer: Reply): Promise<FastifyReply> {
    const url = targetOf(request)?.url ?? splitUrl(request.originalUrl);
    const pretty = url.query.get("pretty");
    const outgoing = await respond(answer, {
      pretty: pretty !== null && pretty !== "0",
      gzip: acceptsGzip(request),
      extraHeaders: {
        ...(offersCors(url.path) && { Vary: "Accept-Encoding, Origin" }),
        ...this.#ports.responseHeaders,
      },
    });
    reply.code(outgoing.status).headers(outgoing.headers);
    const { body } = outgoing;
    const isWhole = Buffer.isBuffer(body);
    if (isWhole && body.length <= ANSWER_PART_BYTES) return reply.send(body);
    if (isWhole) reply.header("Content-Length", body.length);
    if (answer.kind !== "stream") cutOffStalledReader(reply.raw, this.#ports.timers);
    return reply.send(Readable.from(isWhole ? partsOfAnswer(body) : body, { objectMode: false }));
  }
}

function acceptsGzip({ headers }: FastifyRequest): boolean {
  return (headers["accept-encoding"] ?? "").includes("gzip");
}

function noSchemas(): never {
  throw new Error("the routes of the API have no schemas");
}

/** Refuses a request and closes its connection. */
function unwelcome(reason: Failure): Reply {
  const refusal = failed(reason);
  return { ...refusal, headers: { ...refusal.headers, Connection: "close" } };
}

interface SplitUrl {
  /** The decoded path; a path with invalid escapes stays as it is. */
  readonly path: string;
  readonly rawPath: string;
  readonly search: string;
  readonly query: URLSearchParams;
}

function splitUrl(url: string): SplitUrl {
  const at = url.indexOf("?");
  const rawPath = at === -1 ? url : url.slice(0, at);
  const search = at === -1 ? "" : url.slice(at);
  return { path: decode(rawPath), rawPath, search, query: new URLSearchParams(search) };
}

function decode(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    return path;
  }
}
