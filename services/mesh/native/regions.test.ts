import { X509Certificate } from "node:crypto";
import { expect, test, vi } from "vitest";
import { orThrow, Prng } from "#core/base";
import { persist, restore } from "#core/fsm";
import type { ProxyDefinition, UpstreamOption } from "#core/mesh";
import { ConsulConnect, ConsulGateway, ConsulMeshConfigEntry, MeshSubject } from "#core/model";
import { empty } from "#core/schema";
import { checkSound, type MeshSnapshot, meshResources, type ProxySnapshot } from "#integrations/envoy";
import { ManualTime } from "#test/clients";
import { RegionNetwork } from "#test/rollouts";
import { NativeRegion, sampleNode, sampleSidecar } from "#test/models";

const GATEWAY: ProxyDefinition = { ...sampleSidecar("mesh-gateway"), kind: "mesh-gateway" };
const IN_US = "failover-target~1~api.default.us.internal.mesh.drover";

/** Two regions with a mesh gateway each. `web` runs in eu, and `api` in us. */
class TwoRegions implements Disposable {
  readonly names = ["eu", "us"];
  readonly time = new ManualTime();
  readonly network = new RegionNetwork(this.names, this.time, new Prng(1));
  readonly eu = new NativeRegion("eu", this.time, this.network.regionsOf("eu"));
  readonly us = new NativeRegion("us", this.time, this.network.regionsOf("us"));

  constructor() {
    const connect = empty(ConsulConnect, { gateway: empty(ConsulGateway, { mesh: empty(ConsulMeshConfigEntry) }) });
    const gateway = { name: "mesh-gateway", connect };
    this.eu.run("gateway", { ...gateway, portLabel: "8441" });
    this.us.run("gateway", { ...gateway, portLabel: "8442", taggedAddresses: { wan: "198.51.100.2:443" } });
    this.eu.run("web", { name: "web" });
    this.us.run("api", { name: "api", portLabel: "9001" });
  }

  /** Lets `api` fail over to a region, and returns the snapshots of its caller in eu. */
  async failOver(Mode: string, region = "us") {
    await this.eu.write({ Kind: "proxy-defaults", Name: "global", MeshGateway: { Mode } });
    await this.eu.write({ Kind: "service-resolver", Name: "api", Failover: { "*": { Datacenters: [region] } } });
    return this.call({});
  }

  async call(upstream: Partial<UpstreamOption>) {
    const sidecar = sampleSidecar("web", "api");
    const snapshots = this.eu.watch({ ...sidecar, upstreams: [{ ...sidecar.upstreams[0]!, ...upstream }] });
    await this.pass(3000);
    return snapshots;
  }

  /**
   * Lets time pass, alternating between the regions. `NativeRegion.pass` divides its time into 20 steps. Each step must
   * be a whole number of milliseconds, because the time is written to the log.
   */
  async pass(ms: number): Promise<void> {
    const stepMs = Math.ceil(ms / 80);
    for (const region of [this.eu, this.us, this.eu, this.us]) await region.pass(stepMs * 20);
  }

  [Symbol.dispose](): void {
    for (const region of [this.eu, this.us]) region[Symbol.dispose]();
  }
}

interface Endpoint {
  readonly healthStatus: string;
  readonly endpoint: { readonly address: { readonly socketAddress: object } };
}

/** Returns the addresses that Envoy would use for a cluster. */
function usable(snapshots: readonly MeshSnapshot[], cluster: string): string {
  const resources = meshResources(snapshots.at(-1)!);
  orThrow(checkSound(resources));
  const { json } = resources.find(({ kind, name }) => kind === "endpoint" && name === cluster)!;
  const [{ lbEndpoints }] = (json as { endpoints: [{ lbEndpoints: Endpoint[] }] }).endpoints;
  const healthy = lbEndpoints.filter(({ healthStatus }) => healthStatus === "HEALTHY");
  return healthy.map(({ endpoint }) => Object.values(endpoint.address.socketAddress).join(":")).join(" ");
}

function stop({ book }: NativeRegion, job: string): void {
  book.report("complete", book.slots(job));
}

function copiedTopics({ book }: NativeRegion): string[] {
  return [...book.store.mesh.copies.rows.values()].map(({ subject }) => `${subject.topic} ${subject.name}`.trim());
}

/** Whether the newest certificate of `peer` can be verified with the newest roots of `verifier`. */
function accepts(verifier: readonly MeshSnapshot[], peer: readonly MeshSnapshot[]): boolean {
  const [{ roots }, { leaf }] = [verifier.at(-1) as ProxySnapshot, peer.at(-1) as ProxySnapshot];
  const chain = leaf.certificatePem.split(/(?=-----BEGIN)/).map((pem) => new X509Certificate(pem));
  const end = chain.findIndex((each) => roots.some((pem) => each.verify(new X509Certificate(pem).publicKey)));
  return end >= 0 && chain.slice(0, end).every((each, at) => each.verify(chain[at + 1]!.publicKey));
}

test.each([
  ["none", "10.0.0.1:9001", ["authority", "endpoints api"]],
  ["local", "10.0.0.1:8441", ["authority", "health api"]],
  ["remote", "198.51.100.2:443", ["authority", "gateways", "health api"]],
])("in the mode %s, a caller uses %s while the service runs in the other region", async (mode, address, topics) => {
  using both = new TwoRegions();
  both.us.run("other", { name: "other" });
  const web = await both.failOver(mode);
  expect(web.map((each) => usable([each], IN_US))).toEqual(web.map(() => address));
  expect([copiedTopics(both.eu), copiedTopics(both.us), both.eu.problems]).toEqual([topics, [], []]);
  stop(both.us, "api");
  await both.pass(500);
  expect(usable(web, IN_US)).toBe("");
  both.us.run("api-2", { name: "api", portLabel: "9001" });
  await both.pass(500);
  expect(usable(web, IN_US)).toBe(address);
});

test("instances that come and go behind gateways cause no writes in the calling region", async () => {
  using both = new TwoRegions();
  await both.failOver("local");
  const before = both.eu.book.entries.length;
  both.us.run("api-2", { name: "api", portLabel: "9002" });
  stop(both.us, "api");
  await both.pass(30_000);
  expect(both.eu.book.entries).toHaveLength(before);
});

test("a gateway routes to the services and subsets of all namespaces, and to other regions' gateways", async () => {
  using both = new TwoRegions();
  both.us.run("cart", { name: "Cart", portLabel: "9003" }, "shop");
  both.us.run("next", { name: "api", portLabel: "9002" });
  both.us.run("plain", { name: "plain", connect: null });
  const Subsets = { next: { Filter: 'Service.Meta.drover_job == "next"' } };
  await both.us.write({ Kind: "service-resolver", Name: "api", Subsets });
  const [here, there] = [both.eu.watch(GATEWAY), both.us.watch(GATEWAY)];
  both.us.watch(sampleSidecar("api"));
  await both.call({});
  expect(usable(here, "us.internal.mesh.drover")).toBe("198.51.100.2:443");
  expect(usable(there, "eu.internal.mesh.drover")).toBe("10.0.0.1:8441");
  expect(usable(there, "cart.shop.us.internal.mesh.drover")).toBe("10.0.0.1:9003");
  expect(usable(there, "next.api.default.us.internal.mesh.drover")).toBe("10.0.0.1:9002");
  expect(JSON.stringify(there.at(-1))).not.toContain("plain");
});

test("only the node of a gateway learns the services of all namespaces", () => {
  using both = new TwoRegions();
  stop(both.eu, "gateway");
  const subjects = [{ topic: "exported-services" }, { topic: "endpoints", namespace: "shop", name: "cart" }] as const;
  const refusals = ({ mesh }: NativeRegion): number =>
    mesh.subjects
      .newsFor(
        sampleNode(1).id,
        subjects.map((each) => empty(MeshSubject, each)),
      )
      .items.filter((item) => item.includes("Error")).length;
  expect([refusals(both.eu), refusals(both.us)]).toEqual([2, 0]);
  const entry = empty(MeshSubject, { topic: "intentions", namespace: "default", name: "api" });
  expect(both.us.mesh.subjects.newsForRegion([entry]).items[0]).toContain("does not share the topic");
});

test("a redirect uses the subset of the other region, and a missing subset or gateway is reported", async () => {
  using both = new TwoRegions();
  const [resolver, cluster] = [{ Kind: "service-resolver", Name: "api" }, "v1.api.default.us.internal.mesh.drover"];
  const Redirect = { Service: "api", ServiceSubset: "v1", Datacenter: "us" };
  await both.eu.write({ ...resolver, Subsets: { v1: { Filter: "Service.Port == 1" } }, Redirect });
  const web = await both.call({ meshGateway: "local" });
  expect([usable(web, cluster), both.eu.problems]).toEqual(["", [expect.stringContaining("us has no subset v1")]]);
  await both.us.write({ ...resolver, Subsets: { v1: { Filter: "Service.Port == 9001" } } });
  await both.pass(500);
  expect([usable(web, cluster), both.eu.problems.at(-1)]).toEqual(["10.0.0.1:8441", "recovered"]);
  stop(both.us, "gateway");
  await both.pass(500);
  expect([usable(web, cluster), both.eu.problems.at(-1)]).toEqual(["", expect.stringContaining("no mesh gateway")]);
});

test.each([
  ["is away", "us", "nothing is known about region us"],
  ["does not exist", "mars", 'region "mars" is not known'],
])("a caller starts although the region of its failover %s", async (_, region, problem) => {
  using both = new TwoRegions();
  both.eu.run("api", { name: "api", portLabel: "9005" });
  both.network.cut.add("us");
  const web = await both.failOver("remote", region);
  await both.pass(2000);
  expect(usable(web, "failover-target~0~api.default.eu.internal.mesh.drover")).toBe("10.0.0.1:9005");
  expect(both.eu.problems).toEqual([expect.stringContaining(problem)]);
});

test("the last known state outlasts an outage of the other region, a change of leader and a snapshot", async () => {
  using both = new TwoRegions();
  const api = both.us.watch(sampleSidecar("api"));
  (await both.failOver("remote"))[Symbol.dispose]();
  both.network.cut.add("us");
  for (const isLeading of [false, true]) both.eu.exchange?.lead(isLeading);
  const web = await both.call({});
  await both.pass(15 * 60_000);
  expect([usable(web, IN_US), accepts(web, api), accepts(api, web)]).toEqual(["198.51.100.2:443", true, true]);
  using saved = persist(both.eu.book.store);
  const [restored, copies] = [orThrow(restore(saved)).mesh.copies, both.eu.book.store.mesh.copies];
  expect([[...restored.rows.values()], restored.length]).toEqual([[...copies.rows.values()], copies.length]);
  stop(both.us, "api");
  both.network.cut.clear();
  await both.pass(21_000);
  expect(usable(web, IN_US)).toBe("");
});

test("copies that no node needs any more are removed", async () => {
  using both = new TwoRegions();
  (await both.failOver("remote"))[Symbol.dispose]();
  await both.pass(12 * 60_000);
  expect(copiedTopics(both.eu)).toEqual(["authority"]);
});

test("the number of copies is limited for each namespace", () => {
  using both = new TwoRegions();
  const follow = (namespace: string, name: string) =>
    both.eu.exchange?.follow(empty(MeshSubject, { topic: "health", region: "us", namespace, name })).ok;
  const accepted = Array.from({ length: 1100 }, (_, at) => follow("greedy", `s${at}`)).filter(Boolean);
  expect([accepted.length, follow("greedy", "s0"), follow("modest", "api")]).toEqual([1024, true, true]);
});

test("a refused copy costs no look at the others, and gets room when they expire", async () => {
  using both = new TwoRegions();
  const named = (name: string) => empty(MeshSubject, { topic: "health", region: "us", namespace: "greedy", name });
  const follow = (subject: MeshSubject) => both.eu.exchange?.follow(subject).ok;
  const first = named("first");
  follow(first);
  for (let at = 1; at < 1024; at++) follow(named(`s${at}`));
  const looks = vi.spyOn(first, "namespace", "get");
  expect([follow(named("late")), looks.mock.calls.length]).toEqual([false, 0]);
  both.time.freeze(11 * 60_000);
  await both.pass(1000);
  expect(follow(named("late"))).toBe(true);
});

test("the roots and gateways of a region are copied only once, and the limit on copies does not block them", () => {
  using both = new TwoRegions();
  const follow = (subject: Partial<MeshSubject>) =>
    both.eu.exchange?.follow(empty(MeshSubject, { region: "us", ...subject })).ok;
  expect(follow({ topic: "gateways", name: "a" })).toBe(false);
  expect(follow({ topic: "authority", namespace: "default" })).toBe(false);
  for (let at = 0; at < 4096; at++) follow({ topic: "health", namespace: `n${at}`, name: "api" });
  expect(follow({ topic: "health", namespace: "late", name: "api" })).toBe(false);
  expect(follow({ topic: "gateways" })).toBe(true);
});

test("a rotated root works in a region that has not heard of it, and a revoked one is dropped there", async () => {
  using both = new TwoRegions();
  const api = both.us.watch(sampleSidecar("api"));
  const web = await both.failOver("local");
  const first = [...api];
  both.network.cut.add("us");
  orThrow(await both.us.mesh.authority.rotate(false));
  await both.pass(12_000);
  expect((api.at(-1) as ProxySnapshot).leaf).not.toBe((first.at(-1) as ProxySnapshot).leaf);
  expect([accepts(web, api), accepts(api, web)]).toEqual([true, true]);
  both.network.cut.clear();
  await both.pass(21_000);
  expect([accepts(web, api), accepts(web, first)]).toEqual([true, true]);
  orThrow(await both.us.mesh.authority.rotate(true));
  await both.pass(3000);
  expect([accepts(web, api), accepts(web, first)]).toEqual([true, false]);
});

test.each<[string, (both: TwoRegions) => unknown, string]>([
  ["has other access rules", (both) => (both.us.rules = "its own"), "do not share their access rules"],
  ["has left the federation", (both) => both.names.pop(), 'region "us" is not known'],
])("a region that %s is neither trusted nor called", async (_, change, problem) => {
  using both = new TwoRegions();
  const api = both.us.watch(sampleSidecar("api"));
  const web = await both.failOver("local");
  expect(accepts(web, api)).toBe(true);
  change(both);
  await both.pass(12_000);
  expect([accepts(web, api), usable(web, IN_US)]).toEqual([false, ""]);
  expect(both.eu.problems.at(-1)).toContain(problem);
});
