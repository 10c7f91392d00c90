import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { createTelemetry, reading, type Telemetry } from "#core/telemetry";
import { eventually, realClock, realRandom } from "#test/clients";
import { freeTcpPorts } from "#test/support";
import { flushStatsd, statsdSinks } from "./statsd.ts";

const open = (block: Parameters<typeof createTelemetry>[0]) =>
  orThrow(createTelemetry(block, "box", { clock: realClock, random: realRandom }));

async function run<T>(steps: Generator<undefined, T, undefined>): Promise<T> {
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}

async function flush({ settings, metrics }: Telemetry) {
  return flushStatsd(orThrow(statsdSinks(settings)), await run(metrics.snapshot()), run, new AbortController().signal);
}

async function udpReceiver(): Promise<{ address: string; packets: string[] }> {
  const packets: string[] = [];
  const socket = createSocket("udp4").on("message", (bytes) => packets.push(bytes.toString()));
  await once(socket.bind(0, "127.0.0.1"), "listening");
  onTestFinished(() => void socket.close());
  return { address: `localhost:${socket.address().port}`, packets };
}

test("each sink gets gauges, counter increments and timings in its own dialect", async () => {
  const [statsd, datadog, received] = [await udpReceiver(), await udpReceiver(), [] as string[]];
  const statsite = createServer((socket) => socket.on("data", (bytes) => received.push(bytes.toString())));
  await once(statsite.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void statsite.close());
  const telemetry = open({
    statsd_address: statsd.address,
    statsite_address: `127.0.0.1:${(statsite.address() as AddressInfo).port}`,
    datadog_address: datadog.address,
    datadog_tags: ["env:test"],
  });
  const { metrics } = telemetry;
  metrics.addCollector(() => [reading("nomad.nomad.blocked_evals.job.cpu", 5, { namespace: "team", job: "a|b.c" })]);
  metrics.record("nomad.raft.apply", 3);
  metrics.record("nomad.raft.commitTime", 1.5);
  await flush(telemetry);
  metrics.count("nomad.raft.apply");
  await flush(telemetry);
  const gauge = "nomad.nomad.blocked_evals.job.cpu.team.a_b_c.box:5|g\n";
  const plain = [
    `${gauge}nomad.raft.apply.box:3|c\nnomad.raft.commitTime.box:1.5|ms\n`,
    `${gauge}nomad.raft.apply.box:1|c\n`,
  ];
  await eventually("both flushes", () => [statsd.packets, datadog.packets, received].every(({ length }) => length > 1));
  expect([statsd.packets, received]).toEqual([plain, plain]);
  expect(datadog.packets[1]).toBe(
    "nomad.nomad.blocked_evals.job.cpu:5|g|#namespace:team,job:a_b.c,host:box,env:test\n" +
      "nomad.raft.apply:1|c|#host:box,env:test\n",
  );
});

test("many timings are sampled and split into packets, although another sink is down", async () => {
  const { address, packets } = await udpReceiver();
  const telemetry = open({ statsd_address: address, statsite_address: `127.0.0.1:${(await freeTcpPorts(1))[0]}` });
  for (let count = 0; count < 320; count++) telemetry.metrics.record("nomad.nomad.fsm.alloc_client_update", 1);
  expect(await flush(telemetry)).toMatchObject([
    ["statsd", { ok: true }],
    ["statsite", { ok: false }],
  ]);
  await eventually("all values", () => packets.join("").match(/:1\|ms\|@0\.100000\n/g)?.length === 32);
  expect(packets.map(({ length }) => length <= 1400)).toEqual([true, true]);
});

test("an address without a port is refused", () => {
  expect(statsdSinks(open({ statsd_address: "localhost" }).settings).ok).toBe(false);
});
