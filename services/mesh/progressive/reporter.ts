import { type Clock, ok, slicesOf, type TimerHandle, type Timers } from "#core/base";
import { CALLER_REPORTS_MAX, type CallerReport, CallerReports, CallerReportsResponse } from "#core/model";
import { reportPauseMs, RequestMeter } from "#core/progressive";
import { escapeRegex } from "#core/values";
import { decodeJson, encodeJson, parseJson } from "#core/wire";
import { readStatistics, versionReading } from "#mesh/local";
import type { ServerAccess } from "#mesh/native";
import type { WorkloadProxy } from "#mesh/workload";
import type { AppliedSplit } from "./snapshot.ts";
import type { SplitSource } from "./source.ts";

/** The counts of an Envoy that takes longer than this to answer go into the next report. */
const READ_MS = 500;
const POST_MS = 10_000;

type Ports = Pick<ServerAccess, "post"> & { readonly clock: Clock; readonly timers: Timers };

/** A proxy of an allocation that may call a service during a progressive deployment. */
interface Caller {
  readonly allocId: string;
  readonly namespace: string;
  readonly service: string;
  readonly source: SplitSource;
  readonly proxy: WorkloadProxy;
}

interface Metering {
  /** The meter of each split, by `keyOf`. */
  meters: ReadonlyMap<string, RequestMeter>;
  isReading: boolean;
}

/** Tells the leader what the proxies of this node have acknowledged and counted, with one request for all of them. */
export class SplitReporter {
  readonly #ports: Ports;
  readonly #callers = new Map<Caller, Metering>();
  #pauseMs = reportPauseMs(0);
  #isRunning = false;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Call this whenever the splits of a proxy may have changed. */
  changed(caller: Caller): void {
    const before = this.#callers.get(caller) ?? { meters: new Map<string, RequestMeter>(), isReading: false };
    const keys = measuredBy(caller).map(keyOf);
    before.meters = new Map(keys.map((key) => [key, before.meters.get(key) ?? new RequestMeter()]));
    if (keys.length === 0) return void this.#callers.delete(caller);
    this.#callers.set(caller, before);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#callers.size > 0) {
      const reads = [...this.#callers].map(([caller, metering]) => this.#read(caller, metering));
      await this.#wait(READ_MS, Promise.all(reads));
      const reports = [...this.#callers].flatMap(([caller, { meters }]) =>
        measuredBy(caller).flatMap((each) => reportOf(caller, each, meters.get(keyOf(each))) ?? []),
      );
      for (const part of slicesOf(reports, CALLER_REPORTS_MAX)) await this.#send(part);
      await this.#wait(this.#pauseMs);
    }
    this.#isRunning = false;
  }

  async #read(caller: Caller, metering: Metering): Promise<void> {
    if (metering.isReading) return;
    metering.isReading = true;
    const splits = measuredBy(caller);
    const names = new Set(splits.flatMap(({ facts: { clusters } }) => [...clusters.canary, ...clusters.baseline]));
    await caller.proxy.ask(async (admin) => {
      const read = await readStatistics(admin, `(${[...names].map(statName).map(escapeRegex).join("|")})`, names.size);
      if (!read.ok) return read;
      for (const each of splits) {
        const reading = (role: "canary" | "baseline") =>
          versionReading(read.value, ownNames(each.facts.clusters[role]));
        metering.meters.get(keyOf(each))?.add(reading("canary"), reading("baseline"), this.#ports.clock.monotonicMs());
      }
      return ok(undefined);
    });
    metering.isReading = false;
  }

  /** Sends reports without retrying, so that no request is counted twice. A lost report affects both versions alike. */
  async #send(reports: readonly CallerReport[]): Promise<void> {
    const late = new AbortController();
    const timer = this.#ports.timers.after(POST_MS, () => late.abort());
    const answer = await this.#ports.post("/v1/mesh/traffic", encodeJson(CallerReports, { reports }), late.signal);
    timer.cancel();
    const json = answer.ok ? parseJson(answer.value) : answer;
    const response = json.ok ? decodeJson(CallerReportsResponse, json.value) : json;
    if (response.ok) this.#pauseMs = Math.max(reportPauseMs(0), response.value.pauseMs);
  }

  /** Waits for the delay, or until `sooner` has resolved. */
  async #wait(delayMs: number, sooner?: Promise<unknown>): Promise<void> {
    let timer: TimerHandle | undefined;
    await new Promise<unknown>((resolve) => {
      timer = this.#ports.timers.after(delayMs, () => resolve(undefined));
      void sooner?.then(resolve);
    });
    timer?.cancel();
  }
}

function measuredBy({ source, namespace }: Caller): AppliedSplit[] {
  return source.applied.filter(({ split }) =>
    split.callerNamespaces.some((each) => each === namespace || each === "*"),
  );
}

function keyOf({ deploymentId, split }: AppliedSplit): string {
  return `${deploymentId} ${split.service}`;
}

/** Envoy replaces the colons in the names of statistics. */
function statName(cluster: string): string {
  return cluster.replaceAll(":", "_");
}

function ownNames(clusters: readonly string[]): (name: string) => string | undefined {
  const prefixes = clusters.map((cluster) => `cluster.${statName(cluster)}.`);
  return (name) => {
    const prefix = prefixes.find((each) => name.startsWith(each));
    return prefix && name.slice(prefix.length);
  };
}

function reportOf(
  { allocId, service, source, proxy }: Caller,
  { deploymentId, split, facts: { clusters: _clusters, ...instances }, refusal }: AppliedSplit,
  meter: RequestMeter | undefined,
): CallerReport | undefined {
  const isApplied = refusal === "" && proxy.hasRoutes;
  return (
    meter && {
      deploymentId,
      calledService: split.service,
      allocId,
      service,
      appliedPercent: isApplied ? split.canaryPercent : null,
      refusal: isApplied ? "" : refusal || (proxy.routingRefusal ?? ""),
      isOutdated: source.isOutdated,
      ...instances,
      ...meter.take(),
    }
  );
}
