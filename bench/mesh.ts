/**
 * Measures the control plane of the mesh with many Envoy proxies. The control plane runs in this process and serves
 * prepared snapshots. The proxies are simulated in a child process.
 */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { createLogger, systemTimers } from "#cli/platform";
import {
  AdsServer,
  type EncodedResource,
  Encoder,
  encodeSet,
  type Resource,
  type ResourceSet,
  resourcesOf,
  samples,
} from "#integrations/envoy";
import { reportAgainstFanOut, reportChanges, timeRuns } from "./mesh-fan-out.ts";
import { neededBytes, SimulatedProxies } from "./mesh-proxies.ts";
import { report } from "./ratio.ts";

const SERVICES = 1_000;
const STREAMS = 1_000;
const RECONNECTING = 5_000;
const UPSTREAMS_EACH = 10;

/**
 * Changes one endpoint, and measures how much is encoded and sent, and when the last proxy has it. Then measures
 * thousands of proxies that connect at the same time.
 */
export async function mesh(): Promise<boolean> {
  const isChangeMet = await oneChange();
  return (await reconnects()) && isChangeMet;
}

async function oneChange(): Promise<boolean> {
  using world = await World.start();
  const resources = resourcesFor(SERVICES);
  const set = world.encode(resources);
  for (let at = 0; at < STREAMS; at++) world.ads.set(`node-${at}`, set);
  const before = memoryMib();
  await world.proxies.order({ streams: STREAMS, width: 16, hasListeners: false });
  await world.proxies.report("configured");
  const memoryKib = ((memoryMib() - before) * 1024) / STREAMS;

  const encodedBefore = world.encoder.encoded;
  const sent: EncodedResource[] = [];
  const times = await timeRuns((run) => {
    const next = encodeOne(world.encoder, set, moved(resources, 21_002 + run));
    for (let at = 0; at < STREAMS; at++) world.ads.set(`node-${at}`, next.set);
    sent.push(next.resource);
    const { kind, name, version } = next.resource;
    const hasAccepted = (at: number): boolean => world.ads.acceptedVersion(`node-${at}`, kind, name) === version;
    return world.proxies.until("every node has acknowledged it", STREAMS, hasAccepted);
  });
  const encoded = (world.encoder.encoded - encodedBefore) / sent.length;
  const { bytes } = await world.proxies.report("changed");
  const needed = STREAMS * neededBytes(sent[0] as EncodedResource);

  const met = [
    report({ name: "resources encoded for one change", values: [encoded], atMost: 1 }),
    report({ name: "bytes sent ÷ bytes of the resource", values: [bytes / needed], atMost: 1.1 }),
    reportChanges(times),
    await reportAgainstFanOut("change", { streams: STREAMS, responseBytes: [bytes / STREAMS], timesMs: times.warmMs }),
  ];
  process.stdout.write(`memory per stream with ${SERVICES} services: ${memoryKib.toFixed(0)} KiB\n`);
  return met.every(Boolean);
}

async function reconnects(): Promise<boolean> {
  using world = await World.start();
  const set = world.encode(resourcesFor(UPSTREAMS_EACH));
  for (let at = 0; at < RECONNECTING; at++) world.ads.set(`node-${at}`, set);
  const before = memoryMib();
  const delay = monitorEventLoopDelay({ resolution: 5 });
  delay.enable();
  await world.proxies.order({ streams: RECONNECTING, width: RECONNECTING, hasListeners: true });
  const cpuBefore = process.cpuUsage();
  const { lastMs, cpuMs, responseBytes } = await world.proxies.report("configured");
  const { user, system } = process.cpuUsage(cpuBefore);
  delay.disable();
  const met = [
    report({ name: `time until all ${RECONNECTING} proxies are configured (s)`, values: [lastMs / 1000], atMost: 5 }),
    report({ name: "loop delay, 99th percentile (ms)", values: [delay.percentile(99) / 1e6], atMost: 50 }),
  ];
  const memoryKib = ((memoryMib() - before) * 1024) / RECONNECTING;
  // On a machine with two processors, the server has one to itself, so its processor time is roughly how long the last
  // proxy waits.
  const ownSeconds = ((user + system) / 1e6).toFixed(1);
  process.stdout.write(
    `processor time of the control plane: ${ownSeconds} s, of all clients: ${(cpuMs / 1000).toFixed(1)} s\n`,
  );
  process.stdout.write(`memory per stream with ${UPSTREAMS_EACH} services: ${memoryKib.toFixed(0)} KiB\n`);
  met.push(await reportAgainstFanOut("reconnect", { streams: RECONNECTING, responseBytes, timesMs: [lastMs] }));
  return met.every(Boolean);
}

/** The control plane, and the child process that simulates its proxies. */
class World implements Disposable {
  readonly ads: AdsServer;
  readonly encoder = new Encoder();
  readonly proxies = new SimulatedProxies();

  private constructor() {
    const logger = createLogger({ level: "warn", json: false, descriptor: 2, nowMs: () => Date.now() });
    this.ads = new AdsServer({ logger, timers: systemTimers, changed: () => this.proxies.changed() });
  }

  static async start(): Promise<World> {
    const world = new World();
    const listening = await world.ads.listen(world.proxies.socket);
    if (!listening.ok) throw new Error(listening.failure.message);
    await world.proxies.report("ready");
    return world;
  }

  encode(resources: readonly Resource[]): ResourceSet {
    const set = encodeSet(resources, this.encoder);
    if (!set.ok) throw new Error(set.failure.message);
    return set.value;
  }

  [Symbol.dispose](): void {
    this.proxies[Symbol.dispose]();
    this.ads.close();
  }
}

/** Returns the resources of a sidecar with this many upstream services, each with two instances. */
function resourcesFor(services: number): Resource[] {
  const upstreams = Array.from({ length: services }, (_, at) => {
    const target = samples.target(`service-${at}`);
    const rows = { [target.ID]: [samples.instance(21_000), samples.instance(21_001)] };
    const chain = samples.chain(`service-${at}`, "http", [samples.resolver(target)], [target]);
    return samples.upstream(chain, rows, { bindPort: 10_000 + at });
  });
  const isOwn = ({ kind, name }: Resource): boolean => kind === "secret" || name.startsWith("public_listener");
  return resourcesOf(samples.snapshot(upstreams)).filter((resource) => !isOwn(resource));
}

/** Returns the endpoint resource of the first service after one of its instances has changed its port. */
function moved(resources: readonly Resource[], port: number): Resource {
  const found = resources.find(({ kind }) => kind === "endpoint") as Resource;
  return { ...found, json: JSON.parse(JSON.stringify(found.json).replace("21001", String(port))) as object };
}

function encodeOne(
  encoder: Encoder,
  set: ResourceSet,
  changed: Resource,
): { readonly set: ResourceSet; readonly resource: EncodedResource } {
  const encoded = encoder.encode(changed);
  if (!encoded.ok) throw new Error(encoded.failure.message);
  const resource = encoded.value;
  return { set: { ...set, endpoint: new Map([...set.endpoint, [resource.name, resource]]) }, resource };
}

function memoryMib(): number {
  (globalThis as { gc?: () => void }).gc?.();
  return process.memoryUsage().rss / 1024 / 1024;
}
