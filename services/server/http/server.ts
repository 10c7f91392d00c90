import { once } from "node:events";
import { createServer, IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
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
  FloodThrottle,
  httpTimeouts,
  isDiagnosis,
  offersCors,
  type PathParams,
  Pipelining,
  preflightHeaders,
  refuseCaller,
  refusingFloods,
  type Route,
  routeOf,
  upgradingOnlyWebSockets,
} from "#core/api";
import { err, type Failure, failure, failureOf, ok, type Result, Turns } from "#core/base";
import { type Credentials, credentialsOf, isUnknownSecret, TASK_HEADER } from "./access/authenticator.ts";
import { Guard } from "./access/guard.ts";
import { AnswerMemory } from "./answer-memory.ts";
import { BrokenAnswer } from "./ask-node.ts";
import { Bodies, hasBody, NO_BODY, refuseUpload } from "./body.ts";
import { Cancellation } from "./cancellation.ts";
import { AGENT_NODE_HEADER, bringToLeader, type Exchange, needsLeader } from "./forward.ts";
import { redirect } from "./handlers/agent.ts";
import type { ObservedRequest } from "./observer.ts";
import type { HttpPorts } from "./ports.ts";
import { destinationOf, needsLargeJob } from "./regions/destination.ts";
import { Everywhere, prepareEverywhere } from "./regions/everywhere.ts";
import { bringToRegion, noteArrival } from "./regions/forward.ts";
import { consultAuthority } from "./regions/shared-rules.ts";
import { type Answer, failed, type Reply, text } from "./reply.ts";
import { type ApiRequest, readRequest, requestIdOf } from "./request.ts";
import { respond } from "./respond.ts";
import { isShort, refuseMalformed, send } from "./send.ts";
import { cutOffStalledReader } from "./slow-readers.ts";
import { SlowUploads } from "./slow-uploads.ts";
import { parametersOf, type SplitUrl, splitUrl } from "./url.ts";
import { WebSockets } from "./websockets.ts";

const CONNECTIONS_MAX = 16_384;
/** The maximum time that a request waits for a server that is still starting. */
const STARTING_MS = 5000;
/** A larger body waits for a turn before it is decoded. */
const SMALL_BODY_BYTES = 4096;
const NO_ENDPOINT = "no endpoint has this path; /v1/openapi.json lists the endpoints of this agent";
const INTERNAL = failure("internal", "internal error: see the agent's log");
const NO_SENTINEL = failure("enterprise_only", "Nomad Enterprise only endpoint", {
  hint: "Drover's admission policies are written in CEL; `drover policy init` writes an example",
});
const ACL_DISABLED = failure("bad_request", "ACL support disabled", {
  hint: "set acl { enabled = true } in the configuration of the agents, or start them with -acl-enabled",
});

type Outcome = Answer | "forwarded";

/** The endpoint that a request is for, and its parameters. */
interface Target {
  readonly kind: "target";
  readonly endpoint: EndpointName;
  readonly params: PathParams;
}

/** The HTTP API on one address. */
export class HttpServer {
  readonly #ports: HttpPorts;
  readonly #server: Server;
  readonly #openRequests = new Set<Cancellation>();
  readonly #connections: Connections;
  readonly #bodies: Bodies;
  readonly #slowUploads = new SlowUploads();
  readonly #guard: Guard;
  readonly #everywhere: Everywhere;
  readonly #webSockets = new WebSockets();
  readonly #pipelining = new Pipelining();
  readonly #turns = new Turns(setImmediate);
  /** Limits the steps whose cost the caller chooses. They follow an `await`, so `#turns` could not measure them. */
  readonly #costlyTurns = new Turns(setImmediate, { countMax: Infinity, nowMs: () => performance.now() });
  #isCurrent = false;

  constructor(ports: HttpPorts) {
    this.#ports = ports;
    this.#connections = new Connections(ports.connectionsPerAddress, CONNECTIONS_MAX);
    this.#bodies = new Bodies(ports.timers);
    this.#guard = new Guard(ports);
    this.#everywhere = new Everywhere(ports, this.#guard);
    this.#server = this.#build();
  }

  /** Resolves with the port on which the server listens. */
  async listen(host: string, port: number, tls?: { secureHttp(listener: Server): void }): Promise<Result<number>> {
    tls?.secureHttp(this.#server);
    try {
      await once(this.#server.listen(port, host === "localhost" ? "127.0.0.1" : host), "listening");
      const bound = this.#server.address();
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
    this.#server.emit("connection", socket);
  }

  /** Ends streams and blocking queries, and then closes the server. */
  async close(): Promise<void> {
    for (const request of this.#openRequests) request.cancel();
    this.#webSockets.close();
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await closed;
  }

  #build(): Server {
    const server = createServer({
      IncomingMessage: refusingFloods(upgradingOnlyWebSockets(class extends IncomingMessage {}), setImmediate),
      ...httpTimeouts,
    });
    // By default, Node silently drops headers after the first thousand, which could hide `Origin` from the checks.
    server.maxHeadersCount = 0;
    server.maxConnections = this.#connections.listenerMax;
    const throttle = new FloodThrottle(setImmediate);
    server.on("connection", (socket) => throttle.opened(socket));
    server.on("connection", (socket) => this.#connections.opened(socket));
    server.on("connection", (socket) => this.#ports.observer?.connected(socket));
    server.on("request", (incoming, response) => this.#enqueue(incoming, response));
    server.on("upgrade", (incoming, socket, head) => {
      const response = this.#webSockets.adopt(incoming, socket, head);
      if (response) this.#enqueue(incoming, response);
    });
    server.on("clientError", (error, socket) => {
      if (!this.#slowUploads.isExempt(error, socket)) refuseMalformed(error, socket);
    });
    return server;
  }

  #enqueue(incoming: IncomingMessage, response: ServerResponse): void {
    const { socket } = incoming;
    this.#pipelining.inTurn(socket, response, () => {
      const isConfirmed = this.#turns.isFull ? this.#ports.route.confirmEarly() : undefined;
      this.#turns.add(() => {
        if (socket.destroyed) return;
        this.#serve(incoming, response, isConfirmed).catch((error) => this.#fail(error, response));
      });
    });
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse, isConfirmed?: () => boolean): Promise<void> {
    const exchange = {
      url: incoming.url ?? "/",
      incoming,
      response,
      isWebSocket: this.#webSockets.isAskedBy(incoming),
      // The confirmation would be old by the time a slow body has arrived.
      isConfirmed: incoming.complete ? isConfirmed : undefined,
    };
    const url = splitUrl(exchange.url);
    const target = this.#route(url, exchange);
    if (target.kind !== "target") return this.#send(target, exchange);
    const body = hasBody(incoming) ? await this.#readBody(target.endpoint, incoming) : NO_BODY;
    const isBlocking = Number(parametersOf(url.search).get("index")) > 0;
    const observed = this.#ports.observer?.began(target.endpoint, incoming, response, isBlocking);
    if ("kind" in body) return this.#deliver(body, exchange, observed);
    const begin = async (): Promise<void> => {
      const request = this.#read(target, url, body, exchange);
      return "kind" in request ? this.#deliver(request, exchange, observed) : this.#handle(request, exchange, observed);
    };
    if (body.length <= SMALL_BODY_BYTES) return begin();
    this.#inTurn(body, exchange, observed, begin);
  }

  async #handle(request: ApiRequest, exchange: Exchange, observed: ObservedRequest | undefined): Promise<void> {
    const credentials = credentialsOf(exchange.incoming.headers);
    const early = await this.#prepare(request, credentials, exchange);
    if (early === "forwarded") return;
    if (early) return this.#deliver(early, exchange, observed);
    this.#inTurn(request.bodyBytes, exchange, observed, (hasTermEnded) => {
      if (hasTermEnded) return this.#handle(request, exchange, observed);
      // The handler is not awaited, because a suspended function would stay in memory for as long as a query blocks.
      const answered = Promise.resolve(this.#guard.answer(request, credentials, exchange.response));
      return answered.then((answer) => this.#deliver(answer, exchange, observed));
    });
  }

  /** Runs a costly step when there is time for it, and tells it whether this server has stopped leading meanwhile. */
  #inTurn(
    body: Uint8Array,
    exchange: Exchange,
    observed: ObservedRequest | undefined,
    step: (hasTermEnded: boolean) => Promise<void>,
  ): void {
    const fail = (error: unknown): void => this.#fail(error, exchange.response);
    let hasTermEnded = false;
    const run = (): void => {
      try {
        step(hasTermEnded).catch(fail);
      } catch (error) {
        fail(error);
      }
    };
    if (!this.#costlyTurns.isFull) return this.#costlyTurns.add(run);
    const { socket } = exchange.incoming;
    const release = this.#bodies.hold(callerOf(socket), body.length);
    if ("kind" in release) return void this.#deliver(release, exchange, observed).catch(fail);
    const forgetTerm = this.#ports.route.atEndOfTerm(() => (hasTermEnded = true));
    this.#costlyTurns.add(() => {
      release();
      forgetTerm();
      if (!socket.destroyed) run();
    }, callerOf(socket));
  }

  async #deliver(answer: Answer, exchange: Exchange, observed: ObservedRequest | undefined): Promise<void> {
    observed?.answeredHere(answer.kind === "upgrade" ? 0 : Number(answer.headers?.["X-Nomad-Index"] ?? 0));
    if (answer.kind !== "upgrade") return this.#send(answer, exchange);
    if (exchange.isWebSocket) return this.#webSockets.accept(exchange.incoming, answer);
    return this.#send(failed(failure("invalid", "websocket connection not found in context")), exchange);
  }

  /** Reports why an answer failed. If a part of the answer has been sent, only closing can tell the caller. */
  #fail(error: unknown, response: ServerResponse): void {
    const isOfNode = error instanceof BrokenAnswer;
    if (isOfNode) {
      const { code, message: reason } = error.failure;
      // A lost connection ends all streams of its node at once.
      const level = code === "unavailable" ? "debug" : "warn";
      this.#ports.logger.log(level, "the answer of a node ended early", { ...error.source, reason });
    } else this.#ports.report(failureOf(error));
    if (response.headersSent) return void response.destroy();
    for (const name of response.getHeaderNames()) response.removeHeader(name);
    const plain = { pretty: false, gzip: false, extraHeaders: {}, yieldQueue: this.#ports.yieldQueue };
    Promise.resolve(respond(failed(isOfNode ? error.failure : INTERNAL), plain))
      .then((outgoing) => send(outgoing, response))
      .catch(() => response.destroy());
  }

  /** Finds the endpoint of a request, or returns the reply that refuses or redirects it before its body is read. */
  #route(url: SplitUrl, exchange: Exchange): Target | Reply {
    const { method = "", headers, socket } = exchange.incoming;
    const crowded = this.#connections.refusalOf(socket);
    if (crowded !== undefined) return unwelcome(crowded);
    const foreign = refuseCaller(callerHeaders(method, headers, exchange.url), this.#ports.hostNames);
    if (foreign !== undefined) return unwelcome(foreign);
    if (url.rawPath.includes("//")) return redirect(url.rawPath.replace(/\/{2,}/g, "/") + url.search);
    // These headers are set now, so that an answer that comes from the leader has them too.
    for (const [name, value] of Object.entries(corsHeaders(url.path, headers, this.#ports.hostNames)))
      exchange.response.setHeader(name, value);
    const preflight = preflightHeaders(method, url.path, headers);
    if (preflight) return { kind: "empty", status: 204, headers: preflight };
    const route = routeOf(method, url.rawPath);
    if (route.kind === "unknown" && /^\/v1\/(?:(?:client\/)?allocation|agent\/keyring)\//.test(url.path))
      return text("resource not found", 404);
    if (route.kind === "enterprise" && url.path.startsWith("/v1/sentinel/")) return failed(NO_SENTINEL);
    if (route.kind !== "endpoint") return this.#withoutEndpoint(route.kind);
    if ("needsAcl" in endpoints[route.name] && !this.#ports.aclEnabled) return failed(ACL_DISABLED);
    if (exchange.isWebSocket && endpoints[route.name].kind !== "websocket")
      return text(`${url.path} does not offer a WebSocket`, 400);
    return { kind: "target", endpoint: route.name, params: route.params };
  }

  #readBody(endpoint: EndpointName, incoming: IncomingMessage): Promise<Buffer | Reply> | Buffer | Reply {
    if ("streamsBody" in endpoints[endpoint]) return refuseUpload(incoming, bodyBytesMax(endpoint)) ?? NO_BODY;
    return this.#bodies.read(incoming, callerOf(incoming.socket), bodyBytesMax(endpoint));
  }

  #withoutEndpoint(kind: Exclude<Route["kind"], "endpoint">): Reply {
    if (kind === "unknown") return { kind: "empty", status: 404, headers: { "X-Drover-Hint": NO_ENDPOINT } };
    if (kind === "enterprise") return text("Nomad Enterprise only endpoint", 501);
    return text("Invalid method", 405);
  }

  /** Returns the request in the form that handlers get, or the reply that refuses it. */
  #read({ endpoint, params }: Target, { search }: SplitUrl, body: Buffer, exchange: Exchange): ApiRequest | Reply {
    const { incoming, response } = exchange;
    const { method = "", headers } = incoming;
    const { cancellation, memory } = this.#open(exchange);
    const parsed = readRequest({
      endpoint,
      method,
      params,
      query: (name) => parametersOf(search).get(name) ?? undefined,
      search,
      queryAll: (name) => parametersOf(search).getAll(name),
      body: body.toString("utf8"),
      bodyBytes: body,
      upload: "streamsBody" in endpoints[endpoint] ? incoming : undefined,
      nodeCredentials: headers["x-drover-node"]?.toString(),
      csiSecrets: headers[CSI_SECRETS_HEADER]?.toString(),
      agentNodeId: (headers[AGENT_NODE_HEADER]?.toString() ?? this.#ports.clients.ownNodeId()) || undefined,
      address: callerOf(incoming.socket),
      requestId: requestIdOf(headers),
      caller: unknownCaller,
      isFromTask: TASK_HEADER in headers,
      acceptsGzip: acceptsGzip(incoming),
      cancellation,
      memory,
    });
    if (!parsed.ok) return failed(parsed.failure);
    if (parsed.value.upload) this.#slowUploads.allow(incoming, response);
    noteArrival(parsed.value, response, this.#ports);
    return parsed.value;
  }

  /**
   * Forwards a request to another region, to the leader, or to the authority for the shared rules. Resolves with
   * undefined if this server is ready to run the request's handler.
   */
  async #prepare(request: ApiRequest, credentials: Credentials, exchange: Exchange): Promise<Outcome | undefined> {
    const ports = this.#ports;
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
    const current = this.#isCurrent ? undefined : await this.#awaitCurrent(request, readsTokens);
    if (current?.ok === false) return failed(current.failure);
    if (ports.sharedRules.authority.authoritativeRegion !== ports.region) {
      const place = await consultAuthority(request, readsTokens ? credentials.token : "", exchange, ports);
      if (!place.ok) return failed(place.failure);
      if (place.value === "forwarded") return place.value;
    }
    return region === ALL_REGIONS ? this.#everywhere.answer(request, exchange.url, credentials) : undefined;
  }

  /**
   * Refuses a large job without parsing it. Only the leader decides that, with the newest tokens, so the result is
   * undefined if the caller turns out to be permitted.
   */
  async #answerStranger(
    request: ApiRequest,
    credentials: Credentials,
    exchange: Exchange,
  ): Promise<Outcome | undefined> {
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
    const isForHere = ports.route.isAlone || exchange.isConfirmed?.() || !needsLeader(request);
    return isForHere ? undefined : bringToLeader(request, exchange, ports);
  }

  /** Delays a request that reads the state until the server has applied its log after a start. */
  async #awaitCurrent({ endpoint, options }: ApiRequest, readsTokens: boolean): Promise<Result<void>> {
    // The members come from the log and not from the state, and operators need them most when there is no leader.
    const isLocal = endpoints[endpoint].kind === "local" || isDiagnosis(endpoint) || endpoint === "raft.configuration";
    if (this.#isCurrent || (isLocal && !readsTokens)) return ok(undefined);
    const current = await this.#ports.state.current(options.minIndex > 0 ? options.waitMs : STARTING_MS);
    this.#isCurrent ||= current.ok;
    return current;
  }

  /** Returns the parts of a request that last until its response has been sent or abandoned. */
  #open({ incoming: { socket }, response }: Exchange): Pick<ApiRequest, "cancellation" | "memory"> {
    const cancellation = new Cancellation();
    const memory = new AnswerMemory(this.#ports.listLengths, callerOf(socket));
    const close = (): void => {
      if (!response.writableEnded) cancellation.cancel();
      memory.close();
      this.#openRequests.delete(cancellation);
    };
    this.#openRequests.add(cancellation);
    if (socket.destroyed) close();
    else response.on("close", close);
    return { cancellation, memory };
  }

  async #send(answer: Reply, { url, incoming, response }: Exchange): Promise<void> {
    const { path, search } = splitUrl(url);
    const pretty = parametersOf(search).get("pretty");
    const outgoing = await respond(answer, {
      pretty: pretty !== null && pretty !== "0",
      gzip: acceptsGzip(incoming),
      yieldQueue: this.#ports.yieldQueue,
      extraHeaders: {
        ...(offersCors(path) && { Vary: "Accept-Encoding, Origin" }),
        ...this.#ports.responseHeaders,
      },
    });
    if (answer.kind !== "stream" && !isShort(outgoing)) cutOffStalledReader(response, this.#ports.timers);
    await send(outgoing, response);
  }
}

function acceptsGzip({ headers }: IncomingMessage): boolean {
  return (headers["accept-encoding"] ?? "").includes("gzip");
}

/** Refuses a request and closes its connection. */
function unwelcome(reason: Failure): Reply {
  const refusal = failed(reason);
  return { ...refusal, headers: { ...refusal.headers, Connection: "close" } };
}
