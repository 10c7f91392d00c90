import { expect, test } from "vitest";
import type { HealthRow } from "#core/mesh";
import { meshGatewayResources } from "./mesh.ts";

function row(address: string, port: number): HealthRow {
  const service = { ID: "", Service: "api", Address: address, Port: port };
  return { Node: { Node: "", Address: "", Datacenter: "" }, Service: service, Checks: [] };
}

test("a mesh gateway gets no endpoint that Envoy would refuse", () => {
  const rows = [row("db.example", 80), row("10.0.0.1", 99_999), row("10.0.0.2", 80)];
  const resources = meshGatewayResources({
    datacenter: "eu",
    trustDomain: "mesh.drover",
    address: "0.0.0.0",
    port: 8443,
    services: [{ namespace: "shop", name: "api", subset: "", rows }],
    remotes: new Map(),
  });
  expect(resources.find(({ kind }) => kind === "endpoint")?.json).toMatchObject({
    endpoints: [{ lbEndpoints: [{ endpoint: { address: { socketAddress: { address: "10.0.0.2" } } } }] }],
  });
});
