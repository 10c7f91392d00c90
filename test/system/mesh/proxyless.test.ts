/**
 * These tests use an independent client of the control plane: the xDS client of gRPC, which uses the state-of-the-world
 * protocol. It understands the same routes, clusters and endpoints as Envoy, but needs clusters without TLS and a
 * special listener. Drover does not create those, so these tests derive them from the resources for Envoy.
 */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { systemTimers } from "#cli/platform";
import { Server, ServerCredentials, type ServerUnaryCall, type sendUnaryData } from "@grpc/grpc-js";
import {
  AdsServer,
  Encoder,
  encodeSet,
  type Resource,
  resourcesOf,
  type ResourceSet,
  samples,
} from "#integrations/envoy";
import { until } from "#test/support";

const tools = join(import.meta.dirname, "../../tools");
const isPresent = existsSync(join(tools, "node_modules/@grpc/grpc-js-xds"));
const NODE = "proxyless-1";
const quiet = { log: () => undefined, child: () => quiet } as never;
const asIs = (bytes: Buffer): Buffer => bytes;
const SAY = {
  path: "/api.Api/Say",
  requestStream: false,
  responseStream: false,
  requestSerialize: asIs,
  requestDeserialize: asIs,
  responseSerialize: asIs,
  responseDeserialize: asIs,
} as const;

describe.skipIf(!isPresent)("the xDS client of gRPC", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-proxyless-"));
  const socket = join(folder, "ads.sock");
  const ads = new AdsServer({ logger: quiet, timers: systemTimers, onlyNode: NODE, changed: () => undefined });
  const encoder = new Encoder();
  const backends: { forceShutdown(): void }[] = [];
  const ports: number[] = [];
  let client: ChildProcess;
  let lines: AsyncIterator<string>;

  beforeAll(async () => {
    for (const version of ["v1", "v2"]) {
      const server = new Server();
      const say = (_call: ServerUnaryCall<Buffer, Buffer>, answer: sendUnaryData<Buffer>): void =>
        answer(null, Buffer.from(version));
      server.addService({ say: SAY }, { say });
      const credentials = ServerCredentials.createInsecure();
      ports.push(
        await new Promise<number>((resolve) =>
          server.bindAsync("127.0.0.1:0", credentials, (_e, port) => resolve(port)),
        ),
      );
      backends.push(server);
    }
    await ads.listen(socket);
    ads.set(NODE, resources(90));
    const servers = [
      { server_uri: `unix:${socket}`, channel_creds: [{ type: "insecure" }], server_features: ["xds_v3"] },
    ];
    const config = JSON.stringify({ xds_servers: servers, node: { id: NODE, locality: {} } });
    const script = join(import.meta.dirname, "proxyless-client.cjs");
    client = spawn(process.execPath, [script, tools, "xds:///api"], {
      // With Envoy's defaults for outlier detection, this client crashes at its first check, ten seconds after its start.
      env: { ...process.env, GRPC_XDS_BOOTSTRAP_CONFIG: config, GRPC_EXPERIMENTAL_ENABLE_OUTLIER_DETECTION: "false" },
      stdio: ["pipe", "pipe", "inherit"],
    });
    lines = createInterface({ input: client.stdout as NodeJS.ReadableStream })[Symbol.asyncIterator]();
  });
  afterAll(() => {
    client?.kill();
    for (const backend of backends) backend.forceShutdown();
    ads.close();
    rmSync(folder, { recursive: true, force: true });
  });

  function resources(percent: number): ResourceSet {
    const set = encodeSet(proxyless(percent, ports), encoder);
    if (!set.ok) throw new Error(set.failure.message);
    return set.value;
  }

  async function shareOf(version: string, calls: number): Promise<number> {
    client.stdin?.write(`${calls}\n`);
    const counts = JSON.parse((await lines.next()).value as string) as Record<string, number>;
    const { v1 = 0, v2 = 0, ...others } = counts;
    expect([others, v1 + v2]).toEqual([{}, calls]);
    return (counts[version] ?? 0) / calls;
  }

  test("accepts all resources that it asked for, and follows the weights", async () => {
    const share = await shareOf("v2", 2_000);
    // The expected share is 10 %. The standard deviation for 2,000 calls is 0.7 percentage points.
    expect(share).toBeGreaterThan(0.07);
    expect(share).toBeLessThan(0.13);
    const { isConnected, kinds } = ads.status(NODE);
    expect(isConnected).toBe(true);
    for (const kind of ["listener", "route", "cluster", "endpoint"] as const) {
      expect([kind, kinds?.[kind].acknowledged, [...(kinds?.[kind].refused ?? [])]]).toEqual([
        kind,
        expect.any(Number),
        [],
      ]);
      expect([kind, kinds?.[kind].isCurrent]).toEqual([kind, true]);
    }
  });

  test("follows changed weights", async () => {
    const before = ads.status(NODE).kinds?.route.acknowledged ?? 0;
    ads.set(NODE, resources(0));
    await until("it has them", () => (ads.status(NODE).kinds?.route.acknowledged ?? 0) > before);
    expect(await shareOf("v2", 200)).toBe(1);
  });
});

/**
 * Returns the resources that a sidecar would get for a split service, without TLS and without the parts for its own
 * service.
 */
function proxyless(percent: number, ports: readonly number[]): Resource[] {
  const [v1, v2] = ["v1", "v2"].map((ServiceSubset) => samples.target("api", { ServiceSubset })) as [
    ReturnType<typeof samples.target>,
    ReturnType<typeof samples.target>,
  ];
  const splits = [
    { Weight: percent, NextNode: `resolver:${v1.ID}` },
    { Weight: 100 - percent, NextNode: `resolver:${v2.ID}` },
  ];
  const nodes = [
    ["splitter:api", { Type: "splitter", Splits: splits }],
    samples.resolver(v1),
    samples.resolver(v2),
  ] as const;
  const rows = [v1, v2].map(
    ({ ID: id }, at) => [id, [samples.instance(ports[at] ?? 0, { address: "127.0.0.1" })]] as const,
  );
  const upstream = samples.upstream(samples.chain("api", "grpc", nodes, [v1, v2]), Object.fromEntries(rows));
  return resourcesOf(samples.snapshot([upstream])).flatMap((resource) => plain(resource));
}

function plain({ kind, name, json }: Resource): Resource[] {
  if (kind === "secret" || name.startsWith("public_listener") || name === "local_app") return [];
  if (kind === "cluster")
    return [{ kind, name, json: JSON.parse(JSON.stringify({ ...json, transportSocket: undefined })) }];
  if (kind === "endpoint") return [{ kind, name, json: withLocality(json) }];
  if (kind !== "listener") return [{ kind, name, json }];
  const [manager] = (json as { filterChains: { filters: { typedConfig: object }[] }[] }).filterChains[0]?.filters ?? [];
  const typedConfig = { ...manager?.typedConfig, httpFilters: [router] };
  return [{ kind, name: "api", json: { name: "api", apiListener: { apiListener: typedConfig } } }];
}

const router = {
  name: "router",
  typedConfig: { "@type": "type.googleapis.com/envoy.extensions.filters.http.router.v3.Router" },
};

/** Adds a locality with a weight to the endpoints, because gRPC ignores endpoints without one. */
function withLocality(json: object): object {
  const { endpoints, ...rest } = json as { readonly endpoints: readonly object[] };
  const locality = { locality: { region: "r" }, loadBalancingWeight: 1 };
  return { ...rest, endpoints: endpoints.map((each) => ({ ...each, ...locality })) };
}
