import { expect, test } from "vitest";
import { orThrow, Secret } from "#core/base";
import { configurationOf, resourcesIn } from "./configuration.ts";
import { Encoder } from "./encode.ts";
import type { MeshSnapshot } from "./mesh-snapshot.ts";
import * as samples from "./samples.ts";
import type { Upstream } from "./snapshot.ts";

function upstream(service: string, port: number, over: Partial<Upstream> = {}, count = 1): Upstream {
  const [target, spare] = [samples.target(service), samples.target(`${service}-spare`)];
  const chain = samples.chain(service, "http", [samples.resolver(target, { failover: [spare] })], [target, spare]);
  const rows = Array.from({ length: count }, (_, at) => samples.instance(port + at));
  return samples.upstream(chain, { [target.ID]: rows, [spare.ID]: rows }, over);
}

function sidecar(called: Upstream): MeshSnapshot {
  return { kind: "connect-proxy", ...samples.snapshot([called]) };
}

function transparent(called: Upstream): MeshSnapshot {
  const destinations = [{ addresses: ["240.0.0.1"] as const, upstream: called }];
  return { kind: "connect-proxy", ...samples.snapshot([upstream("db", 1)]), transparent: { port: 2, destinations } };
}

function ingress(called: Upstream): MeshSnapshot {
  const listeners = [{ port: 80, protocol: "http", services: [{ hosts: [], upstream: called }] }] as const;
  return { kind: "ingress-gateway", ...samples.snapshot([]), address: "0.0.0.0", listeners };
}

test.each([sidecar, transparent, ingress])("%o keeps all but its endpoints only if just instances change", (proxy) => {
  const encoder = new Encoder();
  const before = orThrow(configurationOf(proxy(upstream("api", 1)), encoder));
  const leaf = { certificatePem: "new", privateKeyPem: new Secret("new") };
  const changes = [
    proxy(upstream("api", 2)),
    proxy(upstream("api", 2, { connectTimeoutMs: 7 })),
    proxy(upstream("other", 1)),
    // The cluster of a target with this many instances probes them less often.
    proxy(upstream("api", 1, {}, 33)),
    { ...proxy(upstream("api", 1)), leaf },
  ];
  const keeps = changes.map((snapshot) => {
    const [next, fresh] = [before, undefined].map((known) => orThrow(configurationOf(snapshot, encoder, known)));
    expect(next?.set).toEqual(fresh?.set);
    expect(new Set(resourcesIn(next!))).toEqual(new Set(resourcesIn(fresh!)));
    expect(next?.set).not.toEqual(before.set);
    return next?.set.cluster === before.set.cluster;
  });
  expect(keeps).toEqual([true, false, false, false, false]);
});

test("proxies that get the same list of instances share its assignment", () => {
  const [encoder, called] = [new Encoder(), upstream("api", 1)];
  const [first, second] = [sidecar, ingress].map((proxy) => {
    const resources = resourcesIn(orThrow(configurationOf(proxy(called), encoder)));
    return resources.find(({ kind }) => kind === "endpoint")!.json;
  });
  expect(first).toBe(second);
});

test("proxies that share their upstreams share the endpoints that follow from a change", () => {
  const [encoder, db] = [new Encoder(), upstream("db", 1, { bindPort: 9192 })];
  const [before, after] = [1, 2].map((port) => samples.snapshot([upstream("api", port), db]));
  const [first, second] = ["first", "second"].map((id) => {
    const known = orThrow(configurationOf({ kind: "connect-proxy", ...before!, id }, encoder));
    return orThrow(configurationOf({ kind: "connect-proxy", ...after!, id }, encoder, known)).set.endpoint;
  });
  expect(first).toBe(second);
});
