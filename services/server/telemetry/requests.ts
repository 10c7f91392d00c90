import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { type EndpointName, endpoints } from "#core/api";
import type { Logger } from "#core/base";
import {
  type MetricName,
  parseTraceParent,
  reading,
  type Telemetry,
  type TraceContext,
  traceParentOf,
} from "#core/telemetry";
import type { ObservedRequest, RequestObserver } from "#server/http";
import type { TraceLinks } from "./trace-links.ts";

const TIMES: ReadonlyMap<EndpointName, MetricName<"summary">> = new Map([
  ["jobs.register", "nomad.nomad.job.register"],
  ["job.update", "nomad.nomad.job.register"],
  ["job.deregister", "nomad.nomad.job.deregister"],
  ["job.dispatch", "nomad.nomad.job.dispatch"],
  ["job.dispatch.payload", "nomad.nomad.job.dispatch"],
  ["keyring.list", "nomad.nomad.keyring.list"],
  ["nodes.list", "nomad.nomad.client.list"],
  ["variable.put", "nomad.nomad.variables.apply.set"],
] as const);

/** Nomad's counters of requests. Each pattern is matched against the kind and the name of an endpoint. */
const COUNTERS: readonly (readonly [RegExp, MetricName<"counter">])[] = [
  [/^/, "nomad.nomad.rpc.request"],
  [/^read /, "nomad.nomad.rpc.query"],
  [/^write acl\./, "nomad.nomad.rpc.acl.write"],
  [/^write allocation\./, "nomad.nomad.rpc.alloc.write"],
  [/^write evaluations\./, "nomad.nomad.rpc.eval.write"],
  [/^write jobs?\./, "nomad.nomad.rpc.job.write"],
  [/^write node\./, "nomad.nomad.rpc.node.write"],
  [/^write system\./, "nomad.nomad.rpc.system.write"],
  [/^write variable\./, "nomad.nomad.rpc.variables.write"],
  [/^read keyring\.list/, "nomad.nomad.rpc.keyring.list"],
  [/^read nodes\.list/, "nomad.nomad.rpc.node.list"],
  [/^local status\./, "nomad.nomad.rpc.status.read"],
];

/** Counts, times, logs and traces the requests to the HTTP API. */
export class RequestMeter implements RequestObserver {
  readonly #telemetry: Telemetry;
  readonly #links: TraceLinks | undefined;
  readonly #logger: Logger;
  readonly #counters = new Map<EndpointName, readonly MetricName<"counter">[]>();
  #connections = 0;

  constructor(telemetry: Telemetry, links: TraceLinks | undefined, logger: Logger) {
    this.#telemetry = telemetry;
    this.#logger = logger;
    this.#links = links;
    telemetry.metrics.addCollector(() => [reading("nomad.nomad.agent.http.connections", this.#connections)]);
  }

  connected(socket: Duplex): void {
    this.#connections++;
    socket.on("close", this.#disconnected);
  }

  readonly #disconnected = (): void => void this.#connections--;

  authenticated(startMs: number): void {
    this.#telemetry.metrics.recordSince("nomad.nomad.acl.accessorForSecretToken", startMs);
  }

  began(
    endpoint: EndpointName,
    incoming: IncomingMessage,
    response: ServerResponse,
    isBlocking: boolean,
  ): ObservedRequest {
    const { clock, metrics, tracer } = this.#telemetry;
    const { kind, path } = endpoints[endpoint];
    const startMs = clock.monotonicMs();
    const isTimed = !isBlocking && kind !== "stream" && kind !== "websocket";
    const context = this.#contextOf(incoming, isTimed && kind !== "local");
    response.on("close", () => {
      // As in nginx, 499 means that the caller has hung up before the answer.
      const status = response.headersSent ? response.statusCode : 499;
      metrics.count("drover.http.requests", { endpoint, status: String(status) });
      if (isTimed) metrics.recordSince("drover.http.duration", startMs, { endpoint });
      const [method, durationMs] = [incoming.method ?? "", Math.round(clock.monotonicMs() - startMs)];
      // The route is logged instead of the address, which may contain a token or the path of a variable.
      this.#logger.log("debug", "a request has ended", { method, route: path, status, durationMs });
      if (!context?.isSampled) return;
      const attributes = { "http.request.method": method, "http.route": path, "http.response.status_code": status };
      const error = status >= 500 ? `status ${status}` : undefined;
      tracer?.finish({ context, name: `${method} ${path}`, isRequest: true, startMs, attributes, error });
    });
    return {
      answeredHere: (index) => {
        for (const name of this.#countersOf(endpoint)) metrics.count(name);
        const time = TIMES.get(endpoint);
        if (time && isTimed) metrics.recordSince(time, startMs);
        if (context && kind === "write" && index > 0) this.#links?.requestWrote(index, context);
      },
    };
  }

  /**
   * Returns the trace context of a request. Health checks, scrapes and blocking queries may continue a trace but not
   * begin one, because they would flood the collector.
   */
  #contextOf({ headers }: IncomingMessage, mayBeginTrace: boolean): TraceContext | undefined {
    const { tracer } = this.#telemetry;
    const parent = tracer && parseTraceParent(headers["traceparent"]?.toString());
    if (!tracer || (!parent && !mayBeginTrace)) return undefined;
    const context = tracer.contextUnder(parent);
    // A request is forwarded with its headers, so the next server sees this span as the parent.
    headers["traceparent"] = traceParentOf(context);
    return context;
  }

  #countersOf(endpoint: EndpointName): readonly MetricName<"counter">[] {
    const known = this.#counters.get(endpoint);
    if (known) return known;
    const text = `${endpoints[endpoint].kind} ${endpoint}`;
    const names = COUNTERS.filter(([pattern]) => pattern.test(text)).map(([, name]) => name);
    this.#counters.set(endpoint, names);
    return names;
  }
}
