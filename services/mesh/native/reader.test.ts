import fc from "fast-check";
import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import type { SidecarDefinition } from "#core/mesh";
import { type Configuration, configurationOf, Encoder, type ProxySnapshot, resourcesIn } from "#integrations/envoy";
import { NativeRegion, sampleSidecar } from "#test/models";
import { Reader } from "./reader.ts";
import { nativeSnapshot } from "./snapshots.ts";

const NAMESPACES = ["default", "other"];
const SERVICES = ["web", "api", "db"];
const web = sampleSidecar("web", "api", "db");
const limited = web.upstreams.map((each) => ({ ...each, config: { limits: { max_connections: 7 } } }));
/** These proxies have upstreams that differ in only one respect, so that sharing too much is noticed. */
const PROXIES: readonly (readonly [string, SidecarDefinition])[] = [
  ["default", web],
  ["default", { ...web, id: "twin", port: 21_001 }],
  ["default", { ...web, service: "db" }],
  ["default", { ...web, upstreams: limited }],
  ["default", { ...sampleSidecar("web", "api"), outboundPort: 15_001 }],
  ["default", { ...web, outboundPort: 15_001 }],
  ["other", web],
];

const services = fc.constantFrom(...SERVICES);
const entries = fc.tuple(services, services, fc.integer({ min: 1, max: 3 })).chain(([Name, Service, number]) => {
  const subset = { Filter: `Service.Meta.drover_job == "job-${number}"` };
  return fc.constantFrom<object>(
    { Kind: "service-defaults", Name, UpstreamConfig: { Defaults: { Limits: { MaxConnections: number } } } },
    { Kind: "service-defaults", Name, Protocol: "http" },
    { Kind: "service-resolver", Name, DefaultSubset: "one", Subsets: { one: subset } },
    { Kind: "service-resolver", Name, Redirect: { Service } },
    { Kind: "service-resolver", Name, Failover: { "*": { Service } } },
    { Kind: "service-intentions", Name, Sources: [{ Name: Service, Action: number === 1 ? "deny" : "allow" }] },
  );
});
const changes = fc.record({
  namespace: fc.constantFrom(...NAMESPACES),
  what: fc.oneof(
    fc.record({ job: fc.nat(3), name: services, port: fc.integer({ min: 9000, max: 9009 }) }),
    fc.record({ entry: entries }),
    fc.record({ restarted: fc.nat(PROXIES.length - 1) }),
  ),
  /** Short waits let several changes arrive together, or while the values for an earlier one are still missing. */
  waitMs: fc.constantFrom(0, 40, 1000, 1000),
});

async function started(): Promise<NativeRegion> {
  const region = new NativeRegion();
  for (const namespace of NAMESPACES) for (const name of SERVICES) region.run(name, { name }, namespace);
  await region.pass(1000);
  return region;
}

function watched(region: NativeRegion, at: number, encoder: Encoder) {
  const [namespace, proxy] = PROXIES[at]!;
  const snapshots = region.watch(proxy, namespace);
  let [configuration, taken]: [Configuration | undefined, number] = [undefined, 0];
  const expectSameAsFresh = (): void => {
    for (; taken < snapshots.length; taken++)
      configuration = orThrow(configurationOf(snapshots[taken]!, encoder, configuration));
    const { feed, leaves, region: name } = region.node;
    using reader = new Reader({ feed, leaves, region: name, parts: new Map() }, namespace, () => undefined);
    const snapshot = nativeSnapshot(proxy, reader)!;
    expect(snapshots.at(-1)).toEqual(snapshot);
    const fresh = orThrow(configurationOf(snapshot, encoder));
    expect(contentOf(configuration!)).toEqual(contentOf(fresh));
  };
  return { expectSameAsFresh, stop: () => snapshots[Symbol.dispose]() };
}

function contentOf(configuration: Configuration): string[] {
  const [{ set }, resources] = [configuration, resourcesIn(configuration)];
  const versions = Object.values(set).flatMap((each) => [...each].map(([name, { version }]) => `${name} ${version}`));
  return [...versions, ...resources.map((each) => JSON.stringify(each))].toSorted();
}

test("after any changes, each proxy has the same configuration as one that is built from nothing", async () => {
  const encoder = new Encoder();
  const property = fc.asyncProperty(fc.array(changes, { minLength: 10, maxLength: 25 }), async (all) => {
    using region = await started();
    const proxies = PROXIES.map((_, at) => watched(region, at, encoder));
    await region.pass(1000);
    for (const { namespace, what, waitMs } of all) {
      if ("job" in what) region.run(`job-${what.job}`, { name: what.name, portLabel: `${what.port}` }, namespace);
      // The server refuses some entries, such as a circle of redirects.
      else if ("entry" in what) await region.mesh.putEntry(namespace, JSON.stringify(what.entry), null);
      else proxies.splice(what.restarted, 1, watched(region, what.restarted, encoder))[0]!.stop();
      await region.pass(waitMs);
      if (waitMs === 1000) for (const proxy of proxies) proxy.expectSameAsFresh();
    }
    for (const proxy of proxies) proxy.stop();
    expect(region.node.parts.size).toBe(0);
  });
  await fc.assert(property, { numRuns: 15, endOnFailure: true });
}, 60_000);

test("the proxies of a service share their upstreams, and a change replaces only the upstream that it concerns", async () => {
  using region = await started();
  const [first, twin] = PROXIES.slice(0, 2).map(([, proxy]) => region.watch(proxy) as readonly object[]);
  const upstreamsOf = (snapshots?: readonly object[]) => (snapshots!.at(-1) as ProxySnapshot).upstreams;
  await region.pass(1000);
  const before = upstreamsOf(first);
  region.run("api-2", { name: "api", portLabel: "9002" });
  await region.pass(1000);
  expect(upstreamsOf(first).map((each, at) => each === before[at])).toEqual([false, true]);
  expect(upstreamsOf(first)).toBe(upstreamsOf(twin));
});

test("services share an upstream, except while one of them has settings for its upstreams", async () => {
  using region = await started();
  const watches = ["web", "db"].map((service) => region.watch(sampleSidecar(service, "api")));
  const upstreamsWith = async (settings: object) => {
    await region.write({ Kind: "service-defaults", Name: "db", ...settings });
    await region.pass(1000);
    return watches.map((snapshots) => (snapshots.at(-1) as ProxySnapshot).upstreams[0]!);
  };
  expect(new Set(await upstreamsWith({})).size).toBe(1);
  const separate = await upstreamsWith({ UpstreamConfig: { Defaults: { Limits: { MaxConnections: 3 } } } });
  expect(separate.map(({ limits }) => limits?.maxConnections)).toEqual([undefined, 3]);
  expect(new Set(await upstreamsWith({})).size).toBe(1);
});
