import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { connect } from "node:net";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { err, failureOf, ok, type Result } from "#core/base";
import { type Labels, type MetricsSnapshot, metricTable, shownLabels, type Telemetry } from "#core/telemetry";

/** The maximum size of a packet, chosen so that it fits into one Ethernet frame. */
const PACKET_BYTES = 1400;
const SEND_TIMEOUT_MS = 5000;

type Pairs = readonly (readonly [name: string, value: string])[];

interface Sink {
  readonly name: "statsd" | "statsite" | "datadog";
  readonly host: string;
  readonly port: number;
  readonly lineOf: (metric: string, labels: Pairs, value: string) => string;
}

/** Returns the sinks that the settings name. */
export function statsdSinks(settings: Telemetry["settings"]): Result<Sink[]> {
  const sinks: Sink[] = [];
  for (const name of ["statsd", "statsite", "datadog"] as const) {
    const field = `${name}_address` as const;
    const address = settings[field];
    if (!address) continue;
    const [, bracketed, plain, port] = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d{1,5})$/i.exec(address) ?? [];
    if (!(Number(port) > 0 && Number(port) < 65_536))
      return err("invalid", `telemetry.${field} ${JSON.stringify(address)} is not an address`, {
        hint: "write it as HOST:PORT",
      });
    const lineOf = name === "datadog" ? taggedLine(settings.datadog_tags ?? []) : plainLine;
    sinks.push({ name, host: bracketed ?? plain ?? "", port: Number(port), lineOf });
  }
  return ok(sinks);
}

/** Formats a line of plain statsd. That protocol has no labels, so their values become parts of the metric's name. */
function plainLine(metric: string, labels: Pairs, value: string): string {
  return `${[metric, ...labels.map(([, text]) => text.replace(/[^\w-]/g, "_"))].join(".")}:${value}\n`;
}

/** Returns a formatter for DogStatsD lines: https://docs.datadoghq.com/developers/dogstatsd/datagram_shell/. */
function taggedLine(commonTags: readonly string[]): Sink["lineOf"] {
  return (metric, labels, value) => {
    const tags = [...labels.map((pair) => pair.join(":")), ...commonTags].map((tag) => tag.replace(/[\s|,#]/g, "_"));
    return `${metric}:${value}${tags.length > 0 ? `|#${tags.join(",")}` : ""}\n`;
  };
}

/**
 * Sends all gauges, and what has been recorded since the previous flush. Returns the result for each sink. `inTurns`
 * runs long work without blocking the event loop.
 */
export async function flushStatsd(
  sinks: readonly Sink[],
  snapshot: MetricsSnapshot,
  inTurns: <T>(steps: Generator<undefined, T, undefined>) => Promise<T>,
  closed: AbortSignal,
): Promise<(readonly [sink: string, Result<void>])[]> {
  const packets = await inTurns(packetsFor(sinks, snapshot));
  const sending = sinks.map(async (sink, at) => {
    const send = sink.name === "statsite" ? sendOverTcp : sendOverUdp;
    const sent = await send(sink, packets[at] ?? [], closed).then(ok, (error: unknown) =>
      err("unavailable", `${sink.host}:${sink.port}: ${failureOf(error).message}`),
    );
    return [sink.name, sent] as const;
  });
  return Promise.all(sending);
}

function* packetsFor(sinks: readonly Sink[], snapshot: MetricsSnapshot): Generator<undefined, string[][], undefined> {
  const outputs = sinks.map(({ lineOf }) => ({ lineOf, packets: [] as string[], roomBytes: 0 }));
  for (const [metric, labels, value] of valuesOf(snapshot)) {
    const pairs = shownLabels(snapshot, labels);
    for (const output of outputs) {
      const line = output.lineOf(metric, pairs, value);
      const bytes = Buffer.byteLength(line);
      const fits = bytes <= output.roomBytes;
      output.packets.push(fits ? output.packets.pop() + line : line);
      output.roomBytes = (fits ? output.roomBytes : PACKET_BYTES) - bytes;
    }
    yield;
  }
  return outputs.map(({ packets }) => packets);
}

function* valuesOf({ gauges, recorded }: MetricsSnapshot): Generator<[metric: string, labels: Labels, value: string]> {
  // Negative gauges are sent as 0, because statsd would read a negative value as a decrement.
  for (const readings of gauges.values())
    for (const { name, labels, value } of readings) yield [name, labels, `${Math.max(0, value)}|g`];
  for (const [name, all] of recorded)
    for (const series of all) {
      const { count, sum, values } = series.takeUnsent();
      if (metricTable[name].type === "counter" && count > 0) yield [name, series.labels, `${sum}|c`];
      const rate = values.length < count ? `|@${(values.length / count).toFixed(6)}` : "";
      for (const value of values) yield [name, series.labels, `${Number(value.toFixed(4))}|ms${rate}`];
    }
}

/** Each flush opens its own socket, so a sink may restart or move to another address at any time. */
async function sendOverUdp({ host, port }: Sink, packets: readonly string[], closed: AbortSignal): Promise<void> {
  const addresses = await lookup(host, { all: true });
  // Most receivers listen only on IPv4, although a name such as `localhost` has both kinds of addresses.
  const { address = host, family } = addresses.find((each) => each.family === 4) ?? addresses[0] ?? {};
  // Error events can be ignored, because the callback of `send` gets the errors too.
  const socket = createSocket(family === 6 ? "udp6" : "udp4").on("error", () => undefined);
  try {
    socket.connect(port, address);
    await once(socket, "connect");
    for (const packet of packets) {
      if (closed.aborted) return;
      await new Promise((resolve, reject) =>
        socket.send(packet, (error) => (error ? reject(error) : setImmediate(resolve, undefined))),
      );
    }
  } finally {
    socket.close();
  }
}

async function sendOverTcp({ host, port }: Sink, packets: readonly string[], closed: AbortSignal): Promise<void> {
  const socket = connect({ host, port, timeout: SEND_TIMEOUT_MS });
  socket.once("timeout", () => socket.destroy(new Error("the connection timed out")));
  await pipeline(Readable.from(packets), socket, { signal: closed }).finally(() => socket.destroy());
}
