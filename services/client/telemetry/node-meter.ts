import { type Logger, ownMember } from "#core/base";
import type { Allocation } from "#core/model";
import type { Telemetry } from "#core/telemetry";
import type { AllocReport, AllocRunner, NodeObserver } from "#client/alloc";
import type { ClientNode } from "#client/node";
import { allocationGauges } from "./allocation-gauges.ts";
import { placeLabels, taskLabels } from "./labels.ts";
import { StartTraces } from "./start-traces.ts";
import { UsageSamples } from "./usage-samples.ts";

const MIGRATION_HOOK = "disk-migration";

/** Records the metrics and the spans of a client, and logs the changes of its tasks. */
export class NodeMeter implements NodeObserver {
  readonly #telemetry: Telemetry;
  readonly #traces: StartTraces | undefined;
  readonly #logger: Logger;
  readonly #lastStates = new WeakMap<AllocRunner, AllocReport["taskStates"]>();
  #client: ClientNode | undefined;
  #migrating = 0;

  constructor(telemetry: Telemetry, logger: Logger) {
    this.#logger = logger;
    this.#telemetry = telemetry;
    this.#traces = telemetry.tracer && new StartTraces(telemetry.tracer, telemetry.clock);
  }

  /**
   * Starts measuring a client. Call it after the client has taken over the allocations of an earlier agent, so that the
   * past starts and restarts of their tasks are not counted again. Returns the function that samples the usage of the
   * machine and the tasks.
   */
  attach(client: ClientNode, allocDirectory: string): () => Promise<void> {
    this.#client = client;
    for (const runner of client.allocations.all) this.#lastStates.set(runner, runner.report.taskStates);
    const samples = new UsageSamples(client, allocDirectory, this.#telemetry);
    this.#telemetry.metrics.addCollector(() => allocationGauges(client, this.#migrating));
    this.#telemetry.metrics.addCollector(() => samples.readings);
    return () => samples.sample();
  }

  received(allocation: Allocation, traceParent: string | undefined): void {
    this.#traces?.received(allocation, traceParent);
  }

  reported(report: AllocReport): void {
    const { allocation, taskStates } = report;
    const runner = this.#client?.allocations.get(allocation.id);
    if (!runner) return;
    const { metrics, settings } = this.#telemetry;
    const last = this.#lastStates.get(runner) ?? {};
    this.#lastStates.set(runner, taskStates);
    for (const [task, { state, failed, restarts }] of Object.entries(taskStates)) {
      const before = ownMember(last, task);
      const count = (name: "running" | "restart" | "complete" | "failed"): void =>
        metrics.count(`nomad.client.allocs.${name}`, taskLabels(allocation, task, settings));
      if (restarts > (before?.restarts ?? 0)) count("restart");
      if (state === before?.state) continue;
      const { id: allocId, namespace, jobId } = allocation;
      this.#logger.log("debug", `a task is ${state}`, { allocId, namespace, jobId, task, failed, restarts });
      if (state === "running") count("running");
      if (state === "dead") count(failed ? "failed" : "complete");
    }
    this.#traces?.reported(report);
  }

  hookBegan(allocId: string, task: string, hook: string): (isOk: boolean) => void {
    const { clock, metrics, settings } = this.#telemetry;
    const startMs = clock.monotonicMs();
    if (hook === MIGRATION_HOOK) this.#migrating++;
    return (isOk) => {
      if (hook === MIGRATION_HOOK) this.#migrating--;
      this.#traces?.hookEnded(allocId, task, hook, startMs, isOk);
      const namespace = this.#client?.allocations.get(allocId)?.allocation.namespace;
      if (!this.#client || namespace === undefined || settings.disable_allocation_hook_metrics) return;
      const kind = task === "" ? "alloc_hook.prerun" : "task_hook.prestart";
      const labels = { ...placeLabels(this.#client.node), namespace, hook_name: hook };
      metrics.recordSince(`nomad.client.${kind}.elapsed`, startMs, labels);
      metrics.count(`nomad.client.${kind}.${isOk ? "success" : "failed"}`, labels);
    };
  }
}
