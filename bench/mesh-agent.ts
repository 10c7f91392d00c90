/**
 * Measures the control plane as an agent runs it. A change begins as an entry of the log, reaches the node through the
 * native mesh, and goes to each proxy through its own server and socket. The server's part runs in this process too.
 */
import { connect, createServer, type Server } from "node:net";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { err, orThrow } from "#core/base";
import { createLogger, systemClock, systemTimers } from "#cli/platform";
import { AdmissionQueue, Encoder, type Resource } from "#integrations/envoy";
import type { MeshSource } from "#mesh/source";
import { WorkloadProxy } from "#mesh/workload";
import { NativeRegion, sampleSidecar } from "#test/models";
import type { Report } from "./mesh-client.ts";
import { reportAgainstFanOut, reportChanges, timeRuns } from "./mesh-fan-out.ts";
import { neededBytes, SimulatedProxies } from "./mesh-proxies.ts";
import { report } from "./ratio.ts";

const SERVICES = 1_000;
/** With fewer streams, a raw fan-out is too short to be measured. */
const FAN_OUT_STREAMS_MIN = 1_000;
const FIRST_NEW_PORT = 9876;

interface Shape {
  readonly proxies: number;
  /** Each proxy calls `service-0`. The other upstreams are chosen so that every service has callers. */
  readonly upstreams: number;
}

export async function meshAgent(): Promise<boolean> {
  const met = [
    await oneChange({ proxies: 1_000, upstreams: 10 }),
    await oneChange({ proxies: 10, upstreams: SERVICES }),
    await reconnects({ proxies: 5_000, upstreams: 10 }),
  ];
  return met.every(Boolean);
}

async function oneChange(shape: Shape): Promise<boolean> {
  using node = await BusyNode.start(shape);
  await node.connect(16);
  const { encoder, clients, proxies } = node;
  const added: Resource[] = [];
  const encodedBefore = encoder.encoded;
  const times = await timeRuns(
    (run) => {
      node.region.run(`added-${run}`, { name: "service-0", portLabel: String(FIRST_NEW_PORT + run) });
      return node.untilAnswered();
    },
    (run) => added.push(acknowledgedByAll(proxies, FIRST_NEW_PORT + run)),
  );
  const encoded = (encoder.encoded - encodedBefore) / added.length;
  const { bytes } = await clients.report("changed");
  const needed = shape.proxies * neededBytes(orThrow(encoder.encode(added[0] as Resource)));
  const delivery = { streams: shape.proxies, responseBytes: [bytes / shape.proxies], timesMs: times.warmMs };
  return [
    report({ name: "resources encoded for one change", values: [encoded], atMost: 1 }),
    report({ name: "bytes sent ÷ bytes of the resource", values: [bytes / needed], atMost: 1.1 }),
    reportChanges(times),
    shape.proxies < FAN_OUT_STREAMS_MIN || (await reportAgainstFanOut("change", delivery)),
  ].every(Boolean);
}

/** Returns the endpoints that contain the new port. Throws unless every proxy has acknowledged them. */
function acknowledgedByAll(proxies: readonly WorkloadProxy[], port: number): Resource {
  const isNew = ({ kind, name, json }: Resource): boolean =>
    kind === "endpoint" && name.startsWith("service-0.") && JSON.stringify(json).includes(String(port));
  const found = proxies.map((proxy) => proxy.acknowledged().find(isNew));
  if (found.includes(undefined))
    throw new Error("the measurement ended before every proxy had acknowledged the change");
  return found[0] as Resource;
}

async function reconnects(shape: Shape): Promise<boolean> {
  using node = await BusyNode.start(shape);
  const delay = monitorEventLoopDelay({ resolution: 5 });
  delay.enable();
  const cpuBefore = process.cpuUsage();
  const { lastMs, cpuMs, responseBytes } = await node.connect(shape.proxies);
  const { user, system } = process.cpuUsage(cpuBefore);
  delay.disable();
  return [
    report({ name: "time until all proxies are configured (s)", values: [lastMs / 1000], atMost: 5 }),
    report({ name: "loop delay, 99th percentile (ms)", values: [delay.percentile(99) / 1e6], atMost: 50 }),
    report({ name: "processor time of the control plane (s)", values: [(user + system) / 1e6] }),
    report({ name: "processor time of all simulated proxies (s)", values: [cpuMs / 1000] }),
    await reportAgainstFanOut("reconnect", { streams: shape.proxies, responseBytes, timesMs: [lastMs] }),
  ].every(Boolean);
}

/** A region with one node, which serves all proxies. */
class BusyNode implements Disposable {
  readonly region = new NativeRegion("global", undefined, undefined, { ...systemClock, ...systemTimers });
  readonly encoder = new Encoder();
  readonly clients = new SimulatedProxies();
  readonly proxies: WorkloadProxy[] = [];
  readonly #servers: Server[] = [];
  readonly #built = new Set<string>();
  /** The number of services that have proxies. */
  readonly #callers: number;
  #reports = 0;

  private constructor({ upstreams }: Shape) {
    this.#callers = Math.ceil((SERVICES - 1) / (upstreams - 1));
  }

  /** Resolves when the configurations of all proxies are built. */
  static async start(shape: Shape): Promise<BusyNode> {
    process.stdout.write(`${shape.proxies} proxies with ${shape.upstreams} upstreams each\n`);
    const node = new BusyNode(shape);
    const { region } = node;
    await region.write({ Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
    for (let at = 0; at < SERVICES; at++) region.run(`service-${at}`, { name: `service-${at}` });
    for (let at = 0; at < node.#callers; at++) region.run(`caller-${at}`, { name: `caller-${at}` });
    const beganMs = performance.now();
    node.#serve(shape);
    await node.clients.until("all configurations are built", 1, () => node.#built.size === shape.proxies);
    report({ name: "time to build all configurations (s)", values: [(performance.now() - beganMs) / 1000] });
    return node;
  }

  /** Connects the proxies, `width` at a time. Resolves when the last one has its configuration. */
  async connect(width: number): Promise<Extract<Report, { kind: "configured" }>> {
    await this.clients.order({ streams: this.proxies.length, width, hasListeners: true, callers: this.#callers });
    const configured = await this.clients.report("configured");
    await this.clients.until(
      "every proxy is ready",
      this.proxies.length,
      (at) => this.proxies[at]?.hasAccepted === true,
    );
    return configured;
  }

  /** Waits until each proxy has reported twice: once for its new snapshot, and once for Envoy's answer. */
  untilAnswered(): Promise<void> {
    const expected = this.#reports + 2 * this.proxies.length;
    return this.clients.until("every proxy has answered", 1, () => this.#reports >= expected);
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close();
    for (const part of [this.clients, ...this.proxies, this.region]) part[Symbol.dispose]();
  }

  #serve({ proxies, upstreams }: Shape): void {
    const logger = createLogger({ level: "warn", json: false, descriptor: 2, nowMs: () => Date.now() });
    const arrivals = new AdmissionQueue(systemTimers);
    const ports = { encoder: this.encoder, arrivals, clock: systemClock, timers: systemTimers, logger };
    const source = this.#source();
    const admin = { adminSocket: "", adminBind: undefined, pinAdmin: () => err("not_found", "there is no Envoy") };
    for (let at = 0; at < proxies; at++) {
      const caller = at % this.#callers;
      const others = Array.from(
        { length: upstreams - 1 },
        (_, step) => `service-${caller * (upstreams - 1) + step + 1}`,
      );
      const proxy = {
        ...sampleSidecar(`caller-${caller}`, "service-0", ...others),
        id: `node-${at}`,
        port: 20_000 + at,
      };
      const adsSocket = `${this.clients.socket}.${at}`;
      const changed = (): void => {
        this.#reports++;
        this.clients.changed();
      };
      const served = new WorkloadProxy({ proxy, adsSocket, ...admin, connect, changed }, source, ports);
      this.proxies.push(served);
      this.#servers.push(createServer({ pauseOnConnect: true }, (socket) => served.accept(socket)).listen(adsSocket));
    }
  }

  /** Returns the native source, and notes which proxies have got a snapshot from it. */
  #source(): MeshSource {
    const native = this.region.node.sourceFor("default");
    return {
      watch: (proxy, observer) =>
        native.watch(proxy, {
          ...observer,
          changed: (snapshot) => {
            this.#built.add(proxy.id);
            observer.changed(snapshot);
          },
        }),
    };
  }
}
