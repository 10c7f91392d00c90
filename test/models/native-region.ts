import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Clock, err, type Logger, ok, orThrow, Prng, type Result, type Timers } from "#core/base";
import { offeredServices } from "#core/discovery";
import type { Command } from "#core/fsm";
import type { ProxyDefinition, SidecarDefinition } from "#core/mesh";
import {
  ConsulConnect,
  ConsulSidecarService,
  EphemeralDisk,
  MeshCertificate,
  MeshSignRequest,
  MeshWatch,
  Namespace,
  Resources,
  Service,
} from "#core/model";
import { empty } from "#core/schema";
import { readAllocation, Watches, type WatchKey } from "#core/store";
import { decodeJson, encodeJson } from "#core/wire";
import { MeshExchange } from "#federation/mesh";
import type { Regions } from "#federation/region";
import type { MeshSnapshot } from "#integrations/envoy";
import { NativeMesh } from "#mesh/native";
import { FileWrapper, Keyring } from "#server/keyring";
import { Mesh } from "#server/mesh";
import { ManualTime } from "#test/clients";
import { regionBook } from "./region-book.ts";
import { sampleGroup, sampleJob, sampleNode, sampleTask } from "./samples.ts";

const logger: Logger = { log: () => undefined, child: () => logger };
/** The node has room for 4,000 such groups. */
const tiny = {
  tasks: [sampleTask({ resources: empty(Resources, { cpu: 1, memoryMb: 1 }) })],
  ephemeralDisk: empty(EphemeralDisk, { sizeMb: 1 }),
};

/** The server's and the node's parts of the native mesh in one process, with one node and a manual clock. */
export class NativeRegion implements Disposable {
  readonly book = regionBook([sampleNode(1)]);
  readonly time: ManualTime;
  readonly keyring: Keyring;
  readonly mesh: Mesh;
  readonly node: NativeMesh;
  readonly exchange: MeshExchange | undefined;
  /** The answers that the node has received to its blocking requests. */
  readonly answers: string[] = [];
  readonly problems: string[] = [];
  isReachable = true;
  /** Regions connect their meshes only if this is the same in both. */
  rules = "shared";
  readonly watches = new Watches();
  readonly #folder = mkdtempSync(join(tmpdir(), "drover-native-mesh-"));
  readonly #timers: Timers;
  #signing: Promise<unknown> | undefined;

  /** Regions that are federated need the same `time`. With `pace`, the region follows that clock instead. */
  constructor(region = "global", time = new ManualTime(), regions?: Regions, pace: Clock & Timers = time) {
    this.time = time;
    this.#timers = pace;
    const { machine, store } = this.book;
    const apply = machine.apply.bind(machine);
    machine.apply = (index, bytes) => {
      const applied = apply(index, bytes);
      this.watches.notify(applied.changes, store);
      this.exchange?.changed(applied.changes);
      return applied;
    };
    this.time.adjust(Date.now() - time.nowMs());
    const common = { clock: pace, timers: pace, random: new Prng(1), region };
    const ports = {
      ...common,
      store: () => store,
      propose: (command: Command) => Promise.resolve(this.#propose(command)),
    };
    const rules = { intervalMs: 1e12, garbageAgeMs: 1e12, rotationAgeMs: 1e12 };
    this.keyring = new Keyring({ ...ports, wrapper: new FileWrapper(this.#folder), logger }, rules);
    this.mesh = new Mesh({
      ...ports,
      watches: this.watches,
      follow: (subject) => this.exchange?.follow(subject) ?? err("no_path", "the region is not federated"),
      cipher: this.keyring,
      diskRefusal: () => undefined,
      certificateLifeMs: 3_600_000,
    });
    this.keyring.addUser(this.mesh.authority);
    const news = this.mesh.subjects.newsForRegion.bind(this.mesh.subjects);
    this.exchange =
      regions && new MeshExchange({ ...ports, regions, watches: this.watches, news, rules: () => this.rules, logger });
    this.exchange?.lead(true);
    this.node = new NativeMesh({ ...common, post: (path, body, signal) => this.post(path, body, signal) });
  }

  /** Runs a job with one allocation that offers a service, by default with a sidecar on the service's port. */
  run(id: string, known: Partial<Service>, namespace = "default"): void {
    const { book } = this;
    const { portLabel = "9000" } = known;
    const connect = empty(ConsulConnect, { sidecarService: empty(ConsulSidecarService, { port: portLabel }) });
    const service = empty(Service, { provider: "nomad", portLabel, connect, ...known });
    const group = sampleGroup({ ...tiny, services: [service] });
    this.#propose({ name: "namespacePut", payload: { namespace: empty(Namespace, { name: namespace }) } });
    book.register(sampleJob({ id, namespace, taskGroups: [group] }));
    book.run({ jobId: id, namespace });
    for (const slot of book.store.allocations.ofJob(namespace, id)) {
      const from = { allocation: readAllocation(book.store, slot).alloc, group, nodeAddress: "10.0.0.1" };
      book.report(
        "running",
        [slot],
        offeredServices({ ...from, serving: { group: true, tasks: [] }, resolve: (text) => text }),
      );
    }
  }

  async write(entry: object, namespace = "default"): Promise<void> {
    orThrow(await this.mesh.putEntry(namespace, JSON.stringify(entry), null));
  }

  /** Watches a proxy, and returns a list to which each new snapshot of its configuration is appended. */
  watch(proxy: ProxyDefinition, namespace = "default"): MeshSnapshot[] & Disposable {
    const snapshots: MeshSnapshot[] = [];
    const watch = this.node.sourceFor(namespace).watch(proxy, {
      changed: (snapshot) => snapshots.push(snapshot),
      degraded: (reason) => this.problems.push(reason.message),
      recovered: () => this.problems.push("recovered"),
    });
    return Object.assign(snapshots, { [Symbol.dispose]: () => watch[Symbol.dispose]() });
  }

  /** Advances the clock in steps. Between them, it waits for certificate signing, which does real disk I/O. */
  async pass(ms: number): Promise<void> {
    for (let step = 0; step < 20; step++) {
      await this.time.pass(ms / 20);
      await this.#signing;
    }
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true });
  }

  #propose(command: Command): Result<{ index: number }> {
    const { changes, outcome } = this.book.apply(command);
    return outcome.ok ? ok({ index: changes.index }) : outcome;
  }

  /** Answers a request of the node as the HTTP API does. */
  async post(path: string, body: string, signal: AbortSignal): Promise<Result<string>> {
    const nodeId = sampleNode(1).id;
    if (this.isReachable && path.endsWith("/sign")) {
      const signed = await (this.#signing = this.mesh.authority.sign(
        nodeId,
        orThrow(decodeJson(MeshSignRequest, JSON.parse(body))),
      ));
      return signed.ok ? ok(encodeJson(MeshCertificate, signed.value)) : signed;
    }
    const request = orThrow(decodeJson(MeshWatch, JSON.parse(body)));
    const find = orThrow(this.mesh.sessions.ask(nodeId, request));
    while (this.isReachable && !signal.aborted) {
      const { json, isNew, watch } = find();
      if (isNew) this.answers.push(json);
      if (isNew || path.includes("index=0") || !(await this.#change(watch, signal))) return ok(json);
    }
    return err("unavailable", "no server answers");
  }

  /** Resolves to true when a key changes, and to false after a minute or when the request is given up. */
  #change(keys: readonly WatchKey[], signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (hasChanged: boolean): void => {
        leave();
        timer.cancel();
        signal.removeEventListener("abort", giveUp);
        resolve(hasChanged);
      };
      const giveUp = (): void => end(false);
      const leave = this.watches.park(keys, () => end(true));
      const timer = this.#timers.after(60_000, giveUp);
      signal.addEventListener("abort", giveUp);
    });
  }
}

export function sampleSidecar(service: string, ...upstreams: string[]): SidecarDefinition {
  return {
    kind: "connect-proxy",
    id: `${service}-sidecar-proxy`,
    service,
    bindAddress: "0.0.0.0",
    port: 21_000,
    localAddress: "127.0.0.1",
    localPort: 8080,
    upstreams: upstreams.map((name, at) => ({
      service: name,
      datacenter: undefined,
      bindAddress: "127.0.0.1",
      bindPort: 9191 + at,
    })),
    config: {},
    exposedPaths: [],
    gatewayService: "mesh-gateway",
  };
}
