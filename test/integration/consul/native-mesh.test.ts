/** Writes the same generated entries to a real Consul and to the native mesh, and compares the results. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { orThrow, Prng, Secret } from "#core/base";
import type { DiscoveryChain, ProxyDefinition } from "#core/mesh";
import { compileChain, Entries, TRUST_DOMAIN } from "#core/native-mesh";
import { systemClock, systemRandom, systemTimers } from "#cli/platform";
import { addressFrom, NpmTransport, Watches } from "#integrations/consul";
import { type MeshSnapshot, meshResources } from "#integrations/envoy";
import { ConsulSource } from "#mesh/consul";
import { NativeRegion, sampleSidecar } from "#test/models";
import { component, ConsulProcess } from "#test/support";

const SEEDS = Number(process.env["DROVER_MESH_SEEDS"] ?? 8);
const WRITES = 40;
const SUBSETS = {
  v1: { Filter: 'Service.Meta.version == "1"' },
  v2: { Filter: '"new" in Service.Tags', OnlyPassing: true },
};

/** Generates entries whose fields are valid. Whether they fit together is left to chance. */
class Generator {
  readonly names: readonly string[];
  readonly #random: Prng;

  constructor(seed: number) {
    this.#random = new Prng(seed);
    this.names = ["a", "b", "c", "d"].map((letter) => `${letter}${seed}`);
  }

  entry(): { Kind: string; Name: string } {
    const Name = this.#pick(this.names);
    const resolver = () => ({ Kind: "service-resolver", ...this.#resolver(Name) });
    const make = this.#pick<() => { Kind: string }>([
      () => ({
        Kind: "service-defaults",
        Protocol: this.#pick(["http", "http", "http", "grpc", "tcp"]),
        MeshGateway: { Mode: this.#pick(["", "local", "remote"]) },
      }),
      resolver,
      resolver,
      () => ({ Kind: "service-splitter", Splits: this.#splits() }),
      () => ({ Kind: "service-router", Routes: [this.#route("/a"), this.#route("/b")] }),
    ]);
    return { ...make(), Name };
  }

  #resolver(own: string): object {
    const Service = this.#pick(this.names.filter((name) => name !== own));
    const subset = this.#pick([{}, {}, { ServiceSubset: "v1" }]);
    const failover = this.#pick([
      { Service, ...subset },
      { Datacenters: ["dc1", "dc2"] },
      { Service, Datacenters: ["dc3"] },
      { ServiceSubset: "v2" },
    ]);
    return this.#pick([
      { Subsets: SUBSETS },
      { Subsets: SUBSETS, DefaultSubset: this.#pick(["v1", "v2"]), ConnectTimeout: "90s" },
      { Subsets: SUBSETS, Failover: { [this.#pick(["*", "v1"])]: failover } },
      {
        Redirect: this.#pick([
          { Service, ...subset },
          { Service: own, Datacenter: "dc2" },
        ]),
      },
    ]);
  }

  #splits(): object[] {
    const weight = this.#random.below(10_001);
    const first = this.#random.below(4);
    const second = (first + 1 + this.#random.below(3)) % 4;
    return [
      { Weight: weight / 100, ...this.#destination(this.names[first]) },
      { Weight: (10_000 - weight) / 100, ...this.#destination(this.names[second]) },
    ];
  }

  #route(PathPrefix: string): object {
    const match = this.#pick([{ PathPrefix }, { Header: [{ Name: "x-a", Exact: "1" }], Methods: ["GET"] }]);
    const retries = this.#pick([{}, { NumRetries: 2, RetryOnConnectFailure: true, RequestTimeout: "1500ms" }]);
    return { Match: { HTTP: match }, Destination: { ...this.#destination(this.#pick(this.names)), ...retries } };
  }

  #destination(Service: string | undefined): object {
    return { Service, ...this.#pick([{}, {}, { ServiceSubset: "v1" }, { ServiceSubset: "v2" }]) };
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }
}

describe.skipIf(component("consul") === undefined)("the native mesh and Consul", () => {
  let consul: ConsulProcess;
  let trustDomain: string;

  beforeAll(async () => {
    consul = await ConsulProcess.start();
    trustDomain = (await consul.call<{ TrustDomain: string }>("/connect/ca/roots")).TrustDomain;
  });
  afterAll(() => consul.stop());

  /**
   * Leaves out the namespace, which Consul adds to some destinations of routes and not to others. The weights are
   * returned separately, because those of nested splitters depend on the order in which they are rounded.
   */
  function comparable(chain: DiscoveryChain): { shape: unknown; weights: number[] } {
    const shape: unknown = JSON.parse(JSON.stringify(chain), (key, value: unknown) =>
      key === "Namespace" || key === "Weight" ? undefined : value,
    );
    return {
      shape,
      weights: Object.values(chain.Nodes).flatMap((node) => (node.Splits ?? []).map((split) => split.Weight ?? 0)),
    };
  }

  test("accept the same entries, and compile them into the same chains", async () => {
    let accepted = 0;
    for (let seed = 0; seed < SEEDS; seed++) {
      using region = new NativeRegion("dc1");
      const generator = new Generator(seed);
      const defaults = generator.names.map((Name) => ({ Kind: "service-defaults", Name, Protocol: "http" }));
      const entries = [...defaults, ...Array.from({ length: WRITES }, () => generator.entry())];
      for (const entry of entries) {
        const theirs = await consul.call("/config", entry).then(
          () => "",
          (error: Error) => error.message,
        );
        const ours = await region.mesh.putEntry("default", JSON.stringify(entry), null);
        const where = `seed ${seed}, ${JSON.stringify(entry)}`;
        expect(ours.ok, `${where}: ${theirs} ${JSON.stringify(ours)}`).toBe(theirs === "");
        if (ours.ok) accepted++;
        for (const name of ours.ok ? generator.names : []) {
          const { Chain } = await consul.call<{ Chain: DiscoveryChain }>(`/discovery-chain/${name}`);
          const chain = compileChain(new Entries(region.book.store, "default"), name, {
            trustDomain,
            datacenter: "dc1",
          });
          const [own, other] = [comparable(orThrow(chain)), comparable(Chain)];
          expect(own.shape, where).toEqual(other.shape);
          for (const [at, weight] of own.weights.entries())
            expect(Math.abs(weight - other.weights[at]!), where).toBeLessThan(0.015);
        }
      }
    }
    expect(accepted).toBeGreaterThan((SEEDS * WRITES) / 3);
  });

  async function snapshotFromConsul(proxy: ProxyDefinition): Promise<MeshSnapshot> {
    const transport = new NpmTransport(orThrow(addressFrom({}, consul.env)));
    const watches = new Watches({ transport, clock: systemClock, timers: systemTimers, random: systemRandom });
    const source = new ConsulSource({ watches, datacenter: "dc1", defaultAllow: false });
    const snapshot = await new Promise<MeshSnapshot>((changed, degraded) =>
      source.watch(proxy, { changed, degraded, recovered: () => undefined }),
    );
    watches.close();
    transport.close();
    return snapshot;
  }

  /** Returns the resources of a snapshot, without what must differ: the certificates and the trust domain. */
  function resourcesOf(snapshot: MeshSnapshot | undefined, domain: string): unknown {
    const leaf = { certificatePem: "certificate", privateKeyPem: new Secret("key") };
    const text = JSON.stringify(
      meshResources({ ...snapshot, leaf, roots: ["root"], trustDomain: "domain" } as MeshSnapshot),
    );
    return JSON.parse(text.replaceAll(domain, "domain"));
  }

  test("give Envoy the same resources for a sidecar and for an ingress gateway", async () => {
    using region = new NativeRegion("dc1");
    const instances = [
      { name: "api", port: 9001, meta: { version: "1" }, tags: [] },
      { name: "api", port: 9002, meta: { version: "2" }, tags: ["new"] },
      ...["web", "admin", "edge"].map((name, at) => ({ name, port: 9003 + at, meta: {}, tags: [] })),
    ];
    for (const { name, port, meta, tags } of instances) {
      region.run(`${name}-${port}`, { name, portLabel: String(port), meta, tags });
      const service = { ID: `${name}-${port}`, Service: name, Address: "10.0.0.1", Port: port, Meta: meta, Tags: tags };
      await consul.call("/catalog/register", {
        Node: "outside",
        Address: "10.0.0.1",
        Service: { ...service, Connect: { Native: true } },
      });
    }
    const entries = [
      { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http", local_connect_timeout_ms: 1000 } },
      { Kind: "service-resolver", Name: "api", Subsets: SUBSETS, Failover: { v2: { ServiceSubset: "v1" } } },
      {
        Kind: "service-splitter",
        Name: "api",
        Splits: [
          { Weight: 87.5, ServiceSubset: "v1" },
          { Weight: 12.5, ServiceSubset: "v2" },
        ],
      },
      {
        Kind: "service-router",
        Name: "api",
        Routes: [{ Match: { HTTP: { PathPrefix: "/admin" } }, Destination: { Service: "admin", PrefixRewrite: "/" } }],
      },
      {
        Kind: "ingress-gateway",
        Name: "edge",
        Listeners: [{ Port: 80, Protocol: "http", Services: [{ Name: "api", Hosts: ["api.example"] }] }],
      },
    ];
    for (const entry of entries) await Promise.all([consul.call("/config", entry), region.write(entry)]);
    for (const [source, destination, Action] of [
      ["admin", "web", "deny"],
      ["*", "web", "allow"],
      ["api", "*", "deny"],
    ] as const) {
      await consul.call("/connect/intentions", { SourceName: source, DestinationName: destination, Action }, "POST");
      orThrow(
        await region.mesh.changeIntention({
          namespace: "default",
          source,
          destination,
          json: JSON.stringify({ Action }),
          mayReplace: false,
        }),
      );
    }
    for (const proxy of [sampleSidecar("web", "api"), { ...sampleSidecar("edge"), kind: "ingress-gateway" } as const]) {
      using snapshots = region.watch(proxy);
      await region.pass(1000);
      const ours = resourcesOf(snapshots.at(-1), TRUST_DOMAIN);
      expect(ours).toEqual(resourcesOf(await snapshotFromConsul(proxy), trustDomain));
      for (const port of [9001, 9002, 9004]) expect(JSON.stringify(ours)).toContain(`"portValue":${port}`);
    }
  });
});
