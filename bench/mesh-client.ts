/**
 * Simulates many Envoy proxies in one process, as their control plane sees them. Each has its own connection and
 * stream, describes its node in the first request, subscribes to resources like a real Envoy, and acknowledges them.
 * The benchmark sends orders over IPC.
 */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { NodeSchema } from "#envoy/envoy/config/core/v3/base";
import { DeltaDiscoveryRequestSchema, DeltaDiscoveryResponseSchema } from "#envoy/envoy/service/discovery/v3/discovery";
import { RawGrpcStream } from "./raw-grpc-stream.ts";

const PATH = "/envoy.service.discovery.v3.AggregatedDiscoveryService/DeltaAggregatedResources";
const PREFIX_BYTES = 5;
/** The number of extensions that Envoy 1.40 lists. */
const EXTENSIONS = 516;
const typeOf = {
  cluster: "type.googleapis.com/envoy.config.cluster.v3.Cluster",
  endpoint: "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment",
  listener: "type.googleapis.com/envoy.config.listener.v3.Listener",
  route: "type.googleapis.com/envoy.config.route.v3.RouteConfiguration",
} as const;
const SECRET = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret";

export interface Order {
  readonly socket: string;
  readonly streams: number;
  /** The number of connections that are opened at the same time. */
  readonly width: number;
  readonly hasListeners: boolean;
  /**
   * Set for the proxies of an agent. Each then has the socket `SOCKET.NUMBER`, belongs to one of this many services in
   * turn, and asks for the certificate of that service.
   */
  readonly callers?: number;
}

export type Report =
  | { readonly kind: "ready" }
  /** `responseBytes` has the size of each response that the first proxy got. */
  | { readonly kind: "configured"; readonly lastMs: number; readonly cpuMs: number; readonly responseBytes: number[] }
  | { readonly kind: "changed"; readonly bytes: number };

/**
 * Returns the encoded description of a node without its id. It makes the first request 61 kB long, like that of Envoy
 * 1.40. It is encoded only once for all proxies, so that this process takes little processor time away from the control
 * plane.
 */
function realNode(): Buffer {
  const extensions = Array.from({ length: EXTENSIONS }, (_, at) => ({
    name: `envoy.filters.http.some_filter_${at}`,
    category: "envoy.filters.http",
    typeUrls: [`envoy.extensions.filters.http.some_filter.v3.ProtoConfig${at}`],
  }));
  return Buffer.from(toBinary(NodeSchema, create(NodeSchema, { cluster: "bench", extensions })));
}

/** All proxies of one order. Only one proxy of each service has to decode the responses, because the others get alike ones. */
class Fleet {
  readonly order: Order;
  readonly node = realNode();
  readonly #subscriptions = new Map<string, Uint8Array>();
  readonly #responseBytes: number[] = [];
  #configured = 0;
  #changes = 0;
  #changedBytes = 0;

  constructor(order: Order) {
    this.order = order;
  }

  async run(): Promise<void> {
    const { streams, width } = this.order;
    const beganMs = performance.now();
    const cpuBefore = process.cpuUsage();
    let next = 0;
    const lane = async (): Promise<void> => {
      for (let at = next++; at < streams; at = next++) {
        await new Envoy(at, this).configured;
        if (++this.#configured < streams) continue;
        const { user, system } = process.cpuUsage(cpuBefore);
        const [lastMs, cpuMs] = [performance.now() - beganMs, (user + system) / 1000];
        say({ kind: "configured", lastMs, cpuMs, responseBytes: this.#responseBytes });
      }
    };
    await Promise.all(Array.from({ length: width }, lane));
  }

  /**
   * Counts the bytes of a response. Responses that arrive after all proxies are configured carry the endpoint change
   * that the benchmark measures.
   */
  count(at: number, bytes: number): void {
    if (this.#configured < this.order.streams) return void (at === 0 && this.#responseBytes.push(bytes));
    this.#changedBytes += bytes;
    if (++this.#changes === this.order.streams) say({ kind: "changed", bytes: this.#changedBytes });
  }

  /** Returns the request for the resources that depend on those in a response. */
  subscription(typeUrl: string, caller: number, response: Uint8Array): Uint8Array {
    const key = `${caller} ${typeUrl}`;
    const known = this.#subscriptions.get(key);
    if (known) return known;
    const { resources } = fromBinary(DeltaDiscoveryResponseSchema, response);
    const names = resources.map(({ name }) => name.split(":", 1)[0] ?? "").filter((name) => name !== "local_app");
    const made = toBinary(
      DeltaDiscoveryRequestSchema,
      create(DeltaDiscoveryRequestSchema, { typeUrl, resourceNamesSubscribe: names }),
    );
    this.#subscriptions.set(key, made);
    return made;
  }
}

class Envoy {
  readonly configured: Promise<void>;
  readonly #fleet: Fleet;
  readonly #stream: RawGrpcStream;
  readonly #missing: Set<string>;
  readonly #at: number;
  readonly #caller: number;
  #buffered: Buffer[] = [];
  #resolve: () => void = () => undefined;

  constructor(at: number, fleet: Fleet) {
    const { hasListeners, socket, callers } = fleet.order;
    this.#fleet = fleet;
    this.#missing = new Set(hasListeners ? Object.values(typeOf) : [typeOf.cluster, typeOf.endpoint]);
    if (callers) this.#missing.add(SECRET);
    this.#at = at;
    this.#caller = at % (callers ?? 1);
    this.configured = new Promise((resolve) => (this.#resolve = resolve));
    this.#stream = new RawGrpcStream(callers ? `${socket}.${at}` : socket, PATH, (bytes) => this.#take(bytes));
    const id = field(1, Buffer.from(`node-${at}`));
    this.#send(fieldHead(1, id.length + fleet.node.length), id, fleet.node, field(2, Buffer.from(typeOf.cluster)));
  }

  #send(...parts: readonly Uint8Array[]): void {
    const prefix = Buffer.allocUnsafe(PREFIX_BYTES).fill(0);
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    prefix.writeUInt32BE(length, 1);
    this.#stream.write(prefix, ...parts);
  }

  #take(bytes: Buffer): void {
    this.#buffered.push(bytes);
    let all = this.#buffered.length === 1 ? bytes : Buffer.concat(this.#buffered);
    while (all.length >= PREFIX_BYTES && all.length >= PREFIX_BYTES + all.readUInt32BE(1)) {
      const end = PREFIX_BYTES + all.readUInt32BE(1);
      this.#message(all.subarray(PREFIX_BYTES, end));
      all = all.subarray(end);
    }
    this.#buffered = all.length === 0 ? [] : [all];
  }

  #message(bytes: Buffer): void {
    const { typeUrl, nonce } = headOf(bytes);
    this.#fleet.count(this.#at, bytes.length);
    const isFirst = this.#missing.delete(typeUrl);
    // Subscriptions to dependent resources come before the acknowledgement, as in Envoy.
    if (isFirst && typeUrl === typeOf.cluster)
      this.#send(this.#fleet.subscription(typeOf.endpoint, this.#caller, bytes));
    if (isFirst && typeUrl === typeOf.cluster && this.#missing.has(SECRET)) this.#askForSecrets();
    if (isFirst && typeUrl === typeOf.listener) this.#send(this.#fleet.subscription(typeOf.route, this.#caller, bytes));
    this.#send(field(2, Buffer.from(typeUrl)), field(6, Buffer.from(nonce)));
    if (isFirst && typeUrl === typeOf.cluster && this.#fleet.order.hasListeners)
      this.#send(field(2, Buffer.from(typeOf.listener)));
    if (this.#missing.size === 0) this.#resolve();
  }

  #askForSecrets(): void {
    const names = ["roots", `leaf:caller-${this.#caller}`].map((name) => field(3, Buffer.from(name)));
    this.#send(field(2, Buffer.from(SECRET)), ...names);
  }
}

/** Reads `type_url` (field 4) and `nonce` (field 5) of a response, and skips its resources. */
function headOf(bytes: Buffer): { readonly typeUrl: string; readonly nonce: string } {
  const texts = new Map<number, string>();
  for (let at = 0; at < bytes.length; ) {
    const number = (bytes[at++] ?? 0) >> 3;
    let length = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = bytes[at++] ?? 0;
      length += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) break;
    }
    if (number !== 2) texts.set(number, bytes.toString("utf8", at, at + length));
    at += length;
  }
  return { typeUrl: texts.get(4) ?? "", nonce: texts.get(5) ?? "" };
}

/** Encodes a length-delimited protobuf field. */
function field(number: number, value: Uint8Array): Buffer {
  return Buffer.concat([fieldHead(number, value.length), value]);
}

function fieldHead(number: number, length: number): Buffer {
  const head = [number * 8 + 2];
  let rest = length;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) head.push((rest % 0x80) | 0x80);
  return Buffer.from([...head, rest]);
}

function say(report: Report): void {
  process.send?.(report);
}

process.on("message", (order: Order) => void new Fleet(order).run());
say({ kind: "ready" });
