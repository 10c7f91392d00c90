/**
 * The yardstick for the control plane: a bare server of `@grpc/grpc-js` that writes prepared messages to streams that are
 * already open. It talks to the same simulated proxies, which acknowledge each message.
 */
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";
import { create, toBinary } from "@bufbuild/protobuf";
import { Server, ServerCredentials, type ServerDuplexStream } from "@grpc/grpc-js";
import { DeltaDiscoveryResponseSchema } from "#envoy/envoy/service/discovery/v3/discovery";
import { SimulatedProxies } from "./mesh-proxies.ts";
import { report, spreadOf } from "./ratio.ts";

const RUNS = 3;
/** The pause before each run, in which the work of the previous one ends and a node asks its server for news again. */
const PAUSE_MS = 250;
const TYPE = "fan-out";
/** A simulated proxy counts as configured when it has a response of each of these types. */
const greetings = ["cluster.v3.Cluster", "endpoint.v3.ClusterLoadAssignment"].map((type) =>
  responseOf(`type.googleapis.com/envoy.config.${type}`, 0),
);

const asIs = (bytes: Buffer): Buffer => bytes;
const delta = {
  path: "/envoy.service.discovery.v3.AggregatedDiscoveryService/DeltaAggregatedResources",
  requestStream: true,
  responseStream: true,
  requestSerialize: asIs,
  requestDeserialize: asIs,
  responseSerialize: asIs,
  responseDeserialize: asIs,
};

/** Describes the responses that the control plane has sent to each stream, and how long that took. */
export interface Delivery {
  readonly streams: number;
  readonly responseBytes: readonly number[];
  readonly timesMs: readonly number[];
}

/** Measures the control plane and the fan-out in the same way: one cold run, and then several warm ones. */
export async function timeRuns(
  deliver: (run: number) => Promise<void>,
  check?: (run: number) => void,
): Promise<{ readonly coldMs: number; readonly warmMs: readonly number[] }> {
  const timesMs: number[] = [];
  for (let run = 0; run <= RUNS; run++) {
    await pause(PAUSE_MS);
    const beganMs = performance.now();
    await deliver(run);
    timesMs.push(performance.now() - beganMs);
    check?.(run);
  }
  return { coldMs: timesMs[0] as number, warmMs: timesMs.slice(1) };
}

export function reportChanges({ coldMs, warmMs }: Awaited<ReturnType<typeof timeRuns>>): boolean {
  const isMet = report({ name: "last acknowledgement of the first change (s)", values: [coldMs / 1000], atMost: 1 });
  report({ name: "last acknowledgement of later changes (s)", values: warmMs.map((ms) => ms / 1000) });
  return isMet;
}

/** The goals for the control plane's time divided by the time of the raw fan-out. */
const ratiosMax = { change: 2, reconnect: 4 } as const;

export async function reportAgainstFanOut(what: keyof typeof ratiosMax, delivery: Delivery): Promise<boolean> {
  const rawMs = await fanOutMs(delivery);
  report({ name: `raw gRPC fan-out to ${delivery.streams} streams (s)`, values: rawMs.map((ms) => ms / 1000) });
  const ratio = spreadOf(delivery.timesMs).median / spreadOf(rawMs).median;
  return report({ name: `time of the ${what} ÷ raw gRPC fan-out`, values: [ratio], atMost: ratiosMax[what] });
}

/** Returns the time until the last acknowledgement, for each run after a warm-up. */
async function fanOutMs({ streams, responseBytes }: Delivery): Promise<readonly number[]> {
  using proxies = new SimulatedProxies();
  const calls: ServerDuplexStream<Buffer, Buffer>[] = [];
  let missing = 0;
  const server = new Server({ "grpc.enable_channelz": 0 });
  const serve = (call: ServerDuplexStream<Buffer, Buffer>): void => {
    calls.push(call);
    call.on("error", () => undefined);
    call.on("data", (request: Buffer) => void (request.includes(TYPE) && --missing === 0 && proxies.changed()));
    for (const greeting of greetings) call.write(greeting);
  };
  server.addService({ delta }, { delta: serve });
  await promisify(server.bindAsync.bind(server))(`unix:${proxies.socket}`, ServerCredentials.createInsecure());
  await proxies.order({ streams, width: 16, hasListeners: false });
  await proxies.report("configured");
  const messages = responseBytes.map((bytes) => responseOf(TYPE, bytes));
  const { warmMs } = await timeRuns(() => {
    missing = streams * messages.length;
    for (const call of calls) for (const message of messages) call.write(message);
    return proxies.until("every message is acknowledged", 1, () => missing === 0);
  });
  server.forceShutdown();
  return warmMs;
}

/** Returns a response that is padded to about this size. */
function responseOf(typeUrl: string, bytes: number): Buffer {
  const resources = bytes === 0 ? [] : [{ name: "x".repeat(bytes - typeUrl.length) }];
  const response = create(DeltaDiscoveryResponseSchema, { typeUrl, nonce: "1", resources });
  return Buffer.from(toBinary(DeltaDiscoveryResponseSchema, response));
}
