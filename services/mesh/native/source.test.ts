import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { describe, expect, test } from "vitest";
import { orThrow } from "#core/base";
import { serviceUri } from "#core/mesh";
import { ConsulConnect, ConsulGateway, ConsulProxy, ConsulSidecarService, ConsulUpstream } from "#core/model";
import { empty } from "#core/schema";
import { type MeshSnapshot, meshResources, type ProxySnapshot, rbacOf } from "#integrations/envoy";
import { judge, NativeRegion, sampleNode, sampleSidecar } from "#test/models";

const latest = (snapshots: readonly MeshSnapshot[]): ProxySnapshot => snapshots.at(-1) as ProxySnapshot;
const portsOf = (snapshots: readonly MeshSnapshot[]): number[] =>
  [...latest(snapshots).upstreams[0]!.instances.values()]
    .flat()
    .map((row) => row.Service.Port)
    .toSorted((left, right) => left - right);

/** Whether a proxy with the roots of `verifier` would accept the certificate of `peer`. */
function accepts(verifier: ProxySnapshot, peer: ProxySnapshot): boolean {
  const chain = peer.leaf.certificatePem.split(/(?=-----BEGIN)/).map((pem) => new X509Certificate(pem));
  const isFrom = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
    certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
  const end = chain.findIndex((each) => verifier.roots.some((pem) => isFrom(each, new X509Certificate(pem))));
  return end >= 0 && chain.slice(0, end).every((each, at) => isFrom(each, chain[at + 1]!));
}

async function callingApi(region: NativeRegion) {
  region.run("web", { name: "web" });
  region.run("api", { name: "api", portLabel: "9001" });
  const snapshots = region.watch(sampleSidecar("web", "api"));
  await region.pass(1000);
  return snapshots;
}

describe("a node", () => {
  test("receives changes only for the services that it calls, and only once for all its proxies", async () => {
    using region = new NativeRegion();
    const first = await callingApi(region);
    const before = region.answers.length;
    const second = region.watch(sampleSidecar("web", "api"));
    region.run("other", { name: "other" });
    await region.write({ Kind: "service-defaults", Name: "other", Protocol: "http" });
    await region.pass(1000);
    expect(region.answers).toHaveLength(before);
    region.run("api-2", { name: "api", portLabel: "9002" });
    await region.pass(1000);
    expect(
      region.answers.slice(before).map((answer) => (JSON.parse(answer) as { News: unknown[] }).News.length),
    ).toEqual([1]);
    for (const snapshots of [first, second]) expect(portsOf(snapshots)).toEqual([9001, 9002]);
  });

  test("selects subsets by job, version and canary, and never delivers a target without its instances", async () => {
    using region = new NativeRegion();
    const snapshots = await callingApi(region);
    region.run("next", { name: "api", portLabel: "9002" });
    const Filter =
      'Service.Meta.drover_job == "next" and Service.Meta.drover_job_version == "0" and Service.Meta.drover_canary == "false"';
    await region.write({ Kind: "service-resolver", Name: "api", DefaultSubset: "next", Subsets: { next: { Filter } } });
    await region.pass(1000);
    expect(portsOf(snapshots)).toEqual([9002]);
    expect(snapshots.filter((each) => portsOf([each]).length === 0)).toEqual([]);
  });

  test("keeps its snapshot while the servers are away, and catches up afterwards", async () => {
    using region = new NativeRegion();
    const snapshots = await callingApi(region);
    const { leaf } = latest(snapshots);
    region.isReachable = false;
    region.run("api-2", { name: "api", portLabel: "9002" });
    await region.pass(20_000);
    expect([portsOf(snapshots), latest(snapshots).leaf, region.problems]).toEqual([
      [9001],
      leaf,
      ["no server answers"],
    ]);
    region.isReachable = true;
    await region.pass(6000);
    expect([portsOf(snapshots), region.problems.at(-1)]).toEqual([[9001, 9002], "recovered"]);
  });

  test("reads another namespace only if an upstream names it, and is known there by its own namespace", async () => {
    using region = new NativeRegion();
    await region.write({
      Kind: "service-intentions",
      Name: "web",
      Sources: [{ Name: "api", Namespace: "shop", Action: "allow" }],
    });
    region.run("web", { name: "web" });
    const sidecar = sampleSidecar("web", "api");
    const crossing = { ...sidecar, upstreams: sidecar.upstreams.map((each) => ({ ...each, namespace: "shop" })) };
    const refused = region.watch(crossing);
    await region.pass(1000);
    expect([refused.length, region.problems]).toEqual([0, ['no service of this node uses the namespace "shop"']]);
    const proxy = empty(ConsulProxy, {
      upstreams: [empty(ConsulUpstream, { destinationName: "api", destinationNamespace: "shop" })],
    });
    region.run("caller", {
      name: "web",
      connect: empty(ConsulConnect, { sidecarService: empty(ConsulSidecarService, { proxy }) }),
    });
    const allowed = region.watch(crossing);
    await region.pass(1000);
    const { trustDomain, inbound } = latest(allowed);
    expect(JSON.stringify(meshResources(allowed.at(-1)!))).toContain("spiffe://mesh.drover/ns/shop/dc/global/svc/api");
    const rbac = rbacOf(inbound.intentions, { trustDomain, defaultAllow: inbound.defaultAllow, isHttp: false });
    const verdicts = ["shop", "default"].map((namespace) =>
      judge(rbac, { source: "api" }, serviceUri(trustDomain, "global", "api", namespace)),
    );
    expect(verdicts).toEqual([true, false]);
  });

  test("gives a transparent proxy routes to the services that it may call", async () => {
    using region = new NativeRegion();
    for (const name of ["web", "api", "db"]) region.run(name, { name });
    await region.write({ Kind: "service-intentions", Name: "*", Sources: [{ Name: "web", Action: "allow" }] });
    await region.write({ Kind: "service-intentions", Name: "db", Sources: [{ Name: "*", Action: "deny" }] });
    const snapshots = region.watch({ ...sampleSidecar("web"), outboundPort: 15_001 });
    await region.pass(1000);
    expect(latest(snapshots).transparent?.destinations.map(({ upstream }) => upstream.id)).toEqual(["api", "web"]);
  });

  test("reaches a service outside the mesh through a terminating gateway, which gets its certificate", async () => {
    using region = new NativeRegion();
    region.run("web", { name: "web" });
    region.run("db", { name: "db", portLabel: "5432", connect: null });
    const gateway = empty(ConsulGateway, { terminating: { services: null } });
    region.run("exit", { name: "exit", portLabel: "8443", connect: empty(ConsulConnect, { gateway }) });
    const caller = region.watch(sampleSidecar("web", "db"));
    const exit = region.watch({ ...sampleSidecar("exit"), kind: "terminating-gateway" });
    await region.pass(1000);
    expect(portsOf(caller)).toEqual([]);
    await region.write({ Kind: "terminating-gateway", Name: "exit", Services: [{ Name: "*" }] });
    await region.pass(1000);
    expect(portsOf(caller)).toEqual([8443]);
    expect(exit.at(-1)).toMatchObject({
      services: [{ name: "db", instances: new Map([["", [{ Service: { Port: 5432 } }]]]) }],
    });
  });
});

describe("the certificate authority", () => {
  test("signs only for a service of a live allocation on the node that asks", async () => {
    using region = new NativeRegion();
    region.run("api", { name: "api" }, "shop");
    region.run("plain", { name: "plain", connect: null }, "shop");
    const publicKey = generateKeyPairSync("ec", { namedCurve: "P-256" })
      .publicKey.export({ type: "spki", format: "pem" })
      .toString();
    const sign = (node: number, namespace: string, service: string) =>
      region.mesh.authority.sign(sampleNode(node).id, { namespace, service, publicKey });
    region.book.addNodes(sampleNode(2));
    const certificate = new X509Certificate(orThrow(await sign(1, "shop", "api")).certificate);
    expect([certificate.subjectAltName, certificate.ca]).toEqual([
      "URI:spiffe://mesh.drover/ns/shop/dc/global/svc/api",
      false,
    ]);
    const refusals = [await sign(2, "shop", "api"), await sign(1, "default", "api"), await sign(1, "shop", "plain")];
    region.book.report("complete", [...region.book.store.allocations.ofJob("shop", "api")]);
    for (const refusal of [...refusals, await sign(1, "shop", "api")])
      expect(refusal).toMatchObject({ failure: { code: "denied" } });
    expect(Buffer.concat(region.book.entries).includes("PRIVATE KEY")).toBe(false);
  });

  test("renews a certificate between a third and half of its life", async () => {
    using region = new NativeRegion();
    const snapshots = await callingApi(region);
    const { leaf } = latest(snapshots);
    await region.pass(19 * 60_000);
    expect(latest(snapshots).leaf).toBe(leaf);
    await region.pass(12 * 60_000);
    expect(latest(snapshots).leaf.privateKeyPem.reveal("wire")).not.toBe(leaf.privateKeyPem.reveal("wire"));
  });

  test("rotates its root so that proxies at all stages accept each other, and drops the old root later", async () => {
    using region = new NativeRegion();
    const snapshots = await callingApi(region);
    for (let rotation = 0; rotation < 2; rotation++) {
      orThrow(await region.mesh.authority.rotate(false));
      await region.pass(12_000);
    }
    const stages = snapshots as readonly ProxySnapshot[];
    expect(new Set(stages.map(({ leaf }) => leaf)).size).toBe(3);
    expect(stages.every((verifier) => stages.every((peer) => accepts(verifier, peer)))).toBe(true);
    await region.pass(100 * 60_000);
    expect([latest(snapshots).roots.length, accepts(latest(snapshots), stages[0]!)]).toEqual([1, false]);
  });

  test("stops trusting a revoked root at once", async () => {
    using region = new NativeRegion();
    const snapshots = await callingApi(region);
    const before = latest(snapshots);
    orThrow(await region.mesh.authority.rotate(true));
    await region.pass(2000);
    const after = latest(snapshots);
    expect([accepts(after, before), accepts(after, after)]).toEqual([false, true]);
  });

  test("blocks the removal of the keyring's root key until its own private key has been re-encrypted", async () => {
    using region = new NativeRegion();
    await callingApi(region);
    const { keyId } = region.book.store.mesh.authority.row!.encrypted;
    orThrow(await region.keyring.rotate({ isFull: false }));
    expect(await region.keyring.remove(keyId, false)).toMatchObject({
      failure: { hint: expect.stringContaining("mesh") as string },
    });
    orThrow(await region.mesh.authority.reencrypt(keyId));
    orThrow(await region.keyring.remove(keyId, true));
    orThrow(await region.mesh.authority.rotate(false));
  });
});
