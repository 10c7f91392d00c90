import type { Result } from "#core/base";
import type { PushedChanges } from "#core/rpc";
import { type MetricName, type Telemetry, traceParentOf } from "#core/telemetry";
import { Nodes } from "#server/nodes";
import { timed } from "./timed.ts";
import type { TraceLinks } from "./trace-links.ts";

/** Times the requests of nodes, and tells the nodes to which traces their new allocations belong. */
export class MeasuredNodes extends Nodes {
  readonly #telemetry: Telemetry;
  readonly #links: TraceLinks | undefined;

  constructor(ports: ConstructorParameters<typeof Nodes>[0], telemetry: Telemetry, links: TraceLinks | undefined) {
    super(ports);
    this.#telemetry = telemetry;
    this.#links = links;
  }

  override register(...given: Parameters<Nodes["register"]>): ReturnType<Nodes["register"]> {
    return this.#measured("nomad.nomad.client.register", () => super.register(...given));
  }

  override heartbeat(...given: Parameters<Nodes["heartbeat"]>): ReturnType<Nodes["heartbeat"]> {
    return this.#measured("nomad.nomad.client.update_status", () => super.heartbeat(...given));
  }

  override renew(nodeId: string, secretId: string): number | undefined {
    const startMs = this.#telemetry.clock.monotonicMs();
    const ttlMs = super.renew(nodeId, secretId);
    if (ttlMs === undefined) return undefined;
    this.#countRequest();
    this.#telemetry.metrics.recordSince("nomad.nomad.client.update_status", startMs);
    return ttlMs;
  }

  override report(...given: Parameters<Nodes["report"]>): ReturnType<Nodes["report"]> {
    return this.#measured("nomad.nomad.client.update_alloc", () => super.report(...given));
  }

  override watch(nodeId: string, secretId: string, push: (batch: PushedChanges) => void): Promise<Result<Disposable>> {
    const { clock, metrics } = this.#telemetry;
    return super.watch(nodeId, secretId, (batch) => {
      const startMs = clock.monotonicMs();
      push(this.#links ? withTraces(batch, this.#links) : batch);
      metrics.recordSince("nomad.nomad.client.get_client_allocs", startMs);
    });
  }

  #measured<T>(name: MetricName<"summary">, work: () => Promise<T>): Promise<T> {
    this.#countRequest();
    return timed(this.#telemetry, name, work);
  }

  #countRequest(): void {
    this.#telemetry.metrics.count("nomad.nomad.rpc.request");
    this.#telemetry.metrics.count("nomad.nomad.rpc.node.write");
  }
}

function withTraces(batch: PushedChanges, links: TraceLinks): PushedChanges {
  const traceParents = new Map<string, string>();
  for (const { evalId, clientStatus } of batch.changed.map(({ allocation }) => allocation)) {
    const context = clientStatus === "pending" ? links.contextOf(evalId) : undefined;
    if (context?.isSampled) traceParents.set(evalId, traceParentOf(context));
  }
  return traceParents.size === 0 ? batch : { ...batch, traceParents: Object.fromEntries(traceParents) };
}
