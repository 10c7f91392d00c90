import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { err, type Logger, ok } from "#core/base";
import { systemClock, systemTimers } from "#cli/platform";
import { AdmissionQueue, Encoder, type MeshSnapshot } from "#integrations/envoy";
import type { SourceObserver } from "#mesh/source";
import { TaskSockets } from "#client/sockets";
import { canRefuseDescriptors, startDescriptorSender } from "#test/clients";
import { WorkloadProxy } from "./proxy.ts";

const logger: Logger = { log: () => undefined, child: () => logger };

function gatewayWith(port: number): MeshSnapshot {
  const Node = { Node: "n", Address: "10.0.0.1", Datacenter: "dc1" };
  const rowAt = (Port: number) => ({ Node, Service: { ID: "a", Service: "a", Address: "", Port }, Checks: [] });
  const services = Array.from({ length: 20 }, (_, at) => ({
    name: `s${at}`,
    subset: "",
    rows: [rowAt(at ? 80 : port)],
  }));
  const place = { datacenter: "dc1", trustDomain: "t.consul", address: "0.0.0.0", port: 8443 };
  return { kind: "mesh-gateway", ...place, services, remotes: new Map() };
}

test("a changed endpoint is encoded once for all proxies of a node, and none is ready without its Envoy", () => {
  const arrivals = new AdmissionQueue(systemTimers);
  const ports = { encoder: new Encoder(), arrivals, clock: systemClock, timers: systemTimers, logger };
  const observers: SourceObserver[] = [];
  const watch = (_proxy: unknown, observer: SourceObserver) => {
    observers.push(observer);
    return { [Symbol.dispose]: () => undefined };
  };
  const proxies = Array.from({ length: 50 }, (_, at) => {
    const proxy = {
      kind: "mesh-gateway",
      id: `g${at}`,
      service: "g",
      bindAddress: "",
      port: 0,
      gatewayService: "g",
    } as const;
    const sockets = {
      adsSocket: "",
      adminSocket: "",
      adminBind: undefined,
      pinAdmin: () => err("not_found", "no socket"),
      connect: () => expect.unreachable(),
    };
    return new WorkloadProxy({ proxy, ...sockets, changed: () => undefined }, { watch }, ports);
  });
  for (const observer of observers) observer.changed(gatewayWith(80));
  const before = ports.encoder.encoded;
  for (const observer of observers) observer.changed(gatewayWith(81));
  expect([ports.encoder.encoded - before, proxies.some(({ hasAccepted }) => hasAccepted)]).toEqual([1, false]);
  for (const proxy of proxies) proxy[Symbol.dispose]();
});

test.runIf(canRefuseDescriptors())("the admin interface cannot send descriptors", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-proxy-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const nothing = { [Symbol.dispose]: () => undefined };
  const arrivals = new AdmissionQueue(systemTimers);
  using proxy = new WorkloadProxy(
    {
      proxy: { kind: "mesh-gateway", id: "g", service: "g", bindAddress: "", port: 0, gatewayService: "g" },
      adsSocket: "",
      adminSocket: "",
      adminBind: undefined,
      pinAdmin: () => ok({ ...nothing, path: join(folder, "admin.sock") }),
      connect: (path) => new TaskSockets().connect(path),
      changed: () => undefined,
    },
    { watch: () => nothing },
    { encoder: new Encoder(), arrivals, clock: systemClock, timers: systemTimers, logger },
  );
  const ask = () => proxy.ask((admin) => admin.call("/ready"));
  expect(await ask()).toMatchObject({ failure: { code: "unavailable" } });
  const { outcome } = await startDescriptorSender(folder, "listen", "admin.sock", "HTTP/1.0 200 OK\r\n\r\nLIVE");
  expect([await ask(), await outcome]).toEqual([ok("LIVE"), "refused"]);
});

/** Returns a proxy whose task gives the same answer to all requests of the admin interface. */
async function proxyAnswering(answer: unknown) {
  const folder = mkdtempSync(join(tmpdir(), "drover-proxy-"));
  const [path, asked] = [join(folder, "admin.sock"), [] as unknown[]];
  const server = createServer(({ url }, response) => void (asked.push(url), response.end(JSON.stringify(answer))));
  await once(server.listen(path), "listening");
  const nothing = { [Symbol.dispose]: () => undefined };
  const arrivals = new AdmissionQueue(systemTimers);
  const proxy = new WorkloadProxy(
    {
      proxy: { kind: "mesh-gateway", id: "g", service: "g", bindAddress: "", port: 0, gatewayService: "g" },
      adsSocket: "",
      adminSocket: "",
      adminBind: undefined,
      pinAdmin: () => ok({ ...nothing, path }),
      connect: () => connect(path),
      changed: () => undefined,
    },
    { watch: (_proxy, observer) => (observer.changed(gatewayWith(80)), nothing) },
    { encoder: new Encoder(), arrivals, clock: systemClock, timers: systemTimers, logger },
  );
  onTestFinished(() => {
    proxy[Symbol.dispose]();
    server.close();
    rmSync(folder, { recursive: true });
  });
  return { proxy, asked };
}

test("a report survives a dump in which anything has the wrong type or length", async () => {
  const [odd, long] = [{ toString: 1 }, "x".repeat(100_000)];
  const listeners = [
    null,
    { name: "a", error_state: { details: odd, version_info: odd }, listener: { route_config_name: odd } },
    { name: long, version_info: long, error_state: { details: long } },
  ];
  const endpoints = [{ endpoint_config: { cluster_name: "b", socket_address: { address: odd, port_value: odd } } }];
  const configs = [
    null,
    { dynamic_listeners: listeners, dynamic_endpoint_configs: endpoints, dynamic_route_configs: 1 },
  ];
  const { proxy } = await proxyAnswering({ configs, version: odd, stats: [] });
  const report = await proxy.report();
  expect(report).toMatchObject({ State: "disconnected", Resources: [{ Name: "a", Refused: "" }, {}, { Name: "b" }] });
  expect(JSON.stringify(report).length).toBeLessThan(20_000);
});

test("a report has a limited number of resources and counters", async () => {
  const stats = Array.from({ length: 31_000 }, (_, at) => ({ name: `c${at}`, value: 1 }));
  const rows = Array.from({ length: 20_000 }, () => ({}));
  const { proxy } = await proxyAnswering({ configs: [{ dynamic_active_clusters: rows }], stats });
  const { Resources, Counters } = (await proxy.report()) as { Resources: unknown[]; Counters: object };
  expect(Resources.length).toBeLessThan(11_000);
  expect(Object.keys(Counters).length).toBe(30_000);
});

test("a listener is encoded again only if it was sent, only once, and only if it has a plausible size", async () => {
  const { proxy } = await proxyAnswering({});
  const { Differences } = (await proxy.report()) as { Differences: string[] };
  const sent = Differences.join("\n").match(/listener (\S+): missing/)?.[1] ?? "";
  const versionsOf = async (...listeners: object[]): Promise<boolean[]> => {
    const rows = listeners.map((listener) => ({ active_state: { version_info: "shown", listener } }));
    const report = await (await proxyAnswering({ configs: [{ dynamic_listeners: rows }] })).proxy.report();
    return (report as { Resources: { Version: string }[] }).Resources.map(({ Version }) => Version === "shown");
  };
  expect(await versionsOf({ name: "other" }, { name: sent }, { name: sent })).toEqual([true, false, true]);
  expect(await versionsOf({ name: sent, filter_chains: Array.from({ length: 20_000 }, () => ({})) })).toEqual([true]);
});

test("simultaneous reports share their requests to the admin interface", async () => {
  const { proxy, asked } = await proxyAnswering({});
  await Promise.all([proxy.report(), proxy.report(), proxy.report()]);
  expect(asked).toHaveLength(4);
  await proxy.report();
  expect(asked).toHaveLength(8);
});

test("a task has only a few connections to its control plane at a time", async () => {
  const { proxy } = await proxyAnswering({});
  const open = (): PassThrough => {
    const socket = new PassThrough();
    proxy.accept(socket);
    return socket;
  };
  const sockets = Array.from({ length: 6 }, open);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, false, false, false, true, true]);
  await Promise.all(sockets.slice(0, 4).map((socket) => once(socket.destroy(), "close")));
  expect(open().destroyed).toBe(false);
});
