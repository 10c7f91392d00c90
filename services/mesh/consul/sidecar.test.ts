import { expect, test } from "vitest";
import { ok, type Result } from "#core/base";
import { systemClock, systemRandom, systemTimers } from "#cli/platform";
import { type ConsulAnswer, type ConsulRequest, type Transport, Watches } from "#integrations/consul";
import type { SidecarDefinition } from "#core/mesh";
import { type MeshSnapshot, meshResources } from "#integrations/envoy";
import { ConsulSource } from "./source.ts";

/** Gives the answers of Consul 1.9 or newer, as its documentation shows them. A blocking query never returns. */
class FixtureTransport implements Transport {
  readonly asked: string[] = [];
  readonly #answers: Readonly<Record<string, unknown>>;

  constructor(answers: Readonly<Record<string, unknown>>) {
    this.#answers = answers;
  }

  send({ path, query = {} }: ConsulRequest): Promise<Result<ConsulAnswer>> {
    if (query["index"] !== undefined || query["hash"] !== undefined) return new Promise(() => undefined);
    this.asked.push(path);
    const answer = this.#answers[path];
    const headers = { "x-consul-index": "7", "x-consul-contenthash": "h" };
    const text = answer === undefined ? "" : JSON.stringify(answer);
    return Promise.resolve(ok({ status: answer === undefined ? 404 : 200, headers, text }));
  }

  close(): void {}
}

const leaf = { CertPEM: "c", PrivateKeyPEM: "k", Service: "web", ServiceURI: "u", ValidAfter: "", ValidBefore: "" };
const basis = {
  "/agent/connect/ca/roots": { TrustDomain: "t.consul", ActiveRootID: "1", Roots: [{ ID: "1", RootCert: "r" }] },
  "/agent/connect/ca/leaf/web": leaf,
  "/config/service-defaults/web": { Kind: "service-defaults", Name: "web", Protocol: "http" },
};
const permissions = [{ Action: "allow", HTTP: { PathPrefix: "/open" } }];
const sidecar: SidecarDefinition = {
  kind: "connect-proxy",
  id: "web-1-sidecar-proxy",
  service: "web",
  localAddress: "127.0.0.1",
  localPort: 8080,
  upstreams: [],
  bindAddress: "127.0.0.1",
  port: 21_000,
  config: {},
  exposedPaths: [],
  gatewayService: "mesh-gateway",
};

async function snapshotFrom(transport: Transport): Promise<MeshSnapshot> {
  const watches = new Watches({ transport, clock: systemClock, timers: systemTimers, random: systemRandom });
  const snapshot = await new Promise<MeshSnapshot>((resolve, reject) => {
    new ConsulSource({ watches, datacenter: "dc1", defaultAllow: false }).watch(sidecar, {
      changed: resolve,
      degraded: (reason) => reject(new Error(reason.message)),
      recovered: () => undefined,
    });
  });
  watches.close();
  return snapshot;
}

test("HTTP permissions of intentions become access rules in Envoy's routes", async () => {
  const transport = new FixtureTransport({
    ...basis,
    "/connect/intentions/match": {
      web: [
        { ID: "", SourceName: "api", DestinationName: "web", Action: "", Precedence: 9 },
        { ID: "", SourceName: "*", DestinationName: "*", Action: "deny", Precedence: 5 },
      ],
    },
    "/config/service-intentions/web": {
      Kind: "service-intentions",
      Name: "web",
      Sources: [{ Name: "api", Permissions: permissions, Precedence: 9 }],
    },
  });
  const routes = meshResources(await snapshotFrom(transport)).find(({ kind }) => kind === "route");
  expect(JSON.stringify(routes?.json)).toContain('"permissions":[{"urlPath":{"path":{"prefix":"/open"}}}]');
});

test("service-intentions entries are read only if an intention has permissions", async () => {
  const transport = new FixtureTransport({
    ...basis,
    "/connect/intentions/match": {
      web: [{ SourceName: "api", DestinationName: "web", Action: "allow", Precedence: 9 }],
    },
  });
  expect(await snapshotFrom(transport)).toMatchObject({
    inbound: { intentions: [{ SourceName: "api", Action: "allow" }] },
  });
  expect(transport.asked.filter((path) => path.includes("service-intentions"))).toEqual([]);
});
