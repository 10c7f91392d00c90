import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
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
