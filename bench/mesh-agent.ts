/**
 * Measures the control plane as an agent runs it. A change begins as an entry of the log, reaches the node through the
 * native mesh, and goes to each proxy through its own server and socket. The server's part runs in this process too.
 */
import { createServer, type Server } from "node:net";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { err, orThrow } from "#core/base";
import { createLogger, systemClock, systemTimers } from "#cli/platform";
import { AdmissionQueue, Encoder, type Resource } from "#integrations/envoy";
import type { MeshSource } from "#mesh/source";
import { WorkloadProxy } from "#mesh/workload";
import { NativeRegion, sampleSidecar } from "#test/support";
import type { Report } from "./mesh-client.ts";
import { reportAgainstFanOut } from "./mesh-fan-out.ts";
import { neededBytes, SimulatedProxies } from "./mesh-proxies.ts";
import { report } from "./ratio.ts";

const SERVICES = 1_000;
/** With fewer streams, a raw fan-out is too short to be measured. */
const FAN_OUT_STREAMS_MIN = 1_000;
const NEW_PORT = "9876";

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
  const isNew = ({ kind, name, json }: Resource): boolean =>
    kind === "endpoint" && name.startsWith("service-0.") && JSON.stringify(json).includes(NEW_PORT);
  const acknowledgedBy = (at: number) => proxies[at]?.acknowledged().find(isNew);
  const [encodedBefore, beganMs] = [encoder.encoded, performance.now()];
  node.region.run("added", { name: "service-0", portLabel: NEW_PORT });
  await node.untilAll("every proxy has acknowledged it", (at) => acknowledgedBy(at) !== undefined);
  const [encoded, lastMs] = [encoder.encoded - encodedBefore, performance.now() - beganMs];
  const { bytes } = await clients.report("changed");
  const needed = shape.proxies * neededBytes(orThrow(encoder.encode(acknowledgedBy(0) as Resource)));
  return [
    report({ name: "resources encoded for one change", values: [encoded], atMost: 1 }),
    report({ name: "bytes sent ÷ bytes of the resource", values: [bytes / needed], atMost: 1.1 }),
    report({ name: "last acknowledgement (s)", values: [lastMs / 1000], atMost: 1 }),
    shape.proxies < FAN_OUT_STREAMS_MIN ||
      (await reportAgainstFanOut("change", { streams: shape.proxies, responseBytes: [bytes / shape.proxies], lastMs })),
  ].every(Boolean);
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
    await reportAgainstFanOut("reconnect", { streams: shape.proxies, responseBytes, lastMs }),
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
  #changed: ((at: number) => void) | undefined;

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
    await this.untilAll("every proxy is ready", (at) => this.proxies[at]?.hasAccepted === true);
    return configured;
  }

  /** Checks a proxy only when it has changed, so that the checks add little to the measured time. */
  async untilAll(what: string, isTrueFor: (at: number) => boolean): Promise<void> {
    const missing = new Set(this.proxies.keys());
    this.#changed = (at) => void (isTrueFor(at) && missing.delete(at));
    for (const at of missing) this.#changed(at);
    await this.clients.until(what, 1, () => missing.size === 0);
    this.#changed = undefined;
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
        this.#changed?.(at);
        this.clients.changed();
      };
      const served = new WorkloadProxy({ proxy, adsSocket, ...admin, changed }, source, ports);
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
