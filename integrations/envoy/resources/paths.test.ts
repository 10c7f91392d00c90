import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { decide, type Intention } from "#core/mesh";
import { freeTcpPorts, until } from "#test/support";
import { socketAddress } from "./common.ts";
import { guardedHttp, guardedRoutes } from "./listeners.ts";
import { rbacOf } from "./rbac.ts";

const ENVOY = process.env["DROVER_ENVOY"] ?? "/opt/drover-components/bin/envoy";

const intentions: readonly Intention[] = [
  {
    ID: "1",
    SourceName: "*",
    DestinationName: "api",
    Precedence: 8,
    Permissions: [
      { Action: "deny", HTTP: { PathPrefix: "/admin" } },
      { Action: "allow", HTTP: { PathPrefix: "/" } },
    ],
  },
];

/** Other spellings of `/admin`, and paths that lead elsewhere once Envoy has normalized them. */
const denied = ["/admin", "/x/../admin", "/./admin", "//admin", "/%61dmin", "/x/%2e%2e/admin?a=b", "/x/..\\admin"];
const allowed = ["/", "/public/admin", "/public//admin?to=/admin", "/files/a%2Fb", "/x//..//../admin", "/admin/.."];

test.skipIf(!existsSync(ENVOY))("another spelling of a path does not evade HTTP permissions", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-paths-"));
  const service = createServer((_, answer) => answer.end("ok")).listen(0, "127.0.0.1");
  const [port] = (await freeTcpPorts(1)) as [number];
  await until("the service listens", () => service.listening);
  const file = join(folder, "envoy.json");
  writeFileSync(file, JSON.stringify(configuration(port, (service.address() as AddressInfo).port)));
  const envoy = spawn(ENVOY, ["-c", file, "--concurrency", "1", "--disable-hot-restart", "-l", "off"]);
  try {
    await until("Envoy answers", async () => (await statusOf(port, "/")) === 200);
    for (const path of [...denied, ...allowed]) {
      const call = { source: "web", request: { method: "GET", path, headers: {} } };
      const isAllowed = allowed.includes(path);
      expect([path, await statusOf(port, path)]).toEqual([path, isAllowed ? 200 : 403]);
      expect([path, orThrow(decide(intentions, true, call)).isAllowed]).toEqual([path, isAllowed]);
    }
  } finally {
    envoy.kill("SIGKILL");
    service.close();
    service.closeAllConnections();
    rmSync(folder, { recursive: true });
  }
});

/**
 * Returns a configuration with the filters and rules of a service's proxy, but without TLS. The rules apply to any
 * caller.
 */
function configuration(port: number, servicePort: number): object {
  const { policies, ...rules } = rbacOf(intentions, { trustDomain: "x", defaultAllow: true, isHttp: true });
  const forAnyone = Object.entries(policies ?? {}).map(([name, policy]) => [
    name,
    { ...policy, principals: [{ any: true }] },
  ]);
  const routes = guardedRoutes("api", { ...rules, policies: Object.fromEntries(forAnyone) }, { cluster: "app" });
  const filter = guardedHttp("api", "http", intentions);
  const { rds: _rds, ...manager } = filter.typedConfig as Record<string, unknown>;
  const typedConfig = { ...manager, routeConfig: routes };
  const endpoint = { address: socketAddress("127.0.0.1", servicePort) };
  const loadAssignment = { clusterName: "app", endpoints: [{ lbEndpoints: [{ endpoint }] }] };
  return {
    staticResources: {
      listeners: [
        {
          name: "api",
          address: socketAddress("127.0.0.1", port),
          filterChains: [{ filters: [{ ...filter, typedConfig }] }],
        },
      ],
      clusters: [{ name: "app", type: "STATIC", connectTimeout: "1s", loadAssignment }],
    },
  };
}

/** Sends a request with the path exactly as it is written. Returns undefined if nobody answers. */
function statusOf(port: number, path: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    const sent = request({ host: "127.0.0.1", port, path, agent: false }, (answer) => {
      answer.resume();
      resolve(answer.statusCode);
    });
    sent.on("error", () => resolve(undefined));
    sent.end();
  });
}
