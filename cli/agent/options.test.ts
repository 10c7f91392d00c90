import { expect, it } from "vitest";
import type { AgentSettings } from "#core/config";
import { type AgentFlags, resolveOptions } from "./options.ts";

function resolved(settings: AgentSettings, flags: Partial<AgentFlags> = {}): ReturnType<typeof resolveOptions> {
  return resolveOptions(settings, { dev: true, servers: undefined, ...flags }, "host");
}

it.each<[string, AgentSettings]>([
  ["tls.http", { tls: { http: true } }],
  ["tls.rpc", { tls: { rpc: true, ca_file: "ca.pem" } }],
  ["tls.verify_https_client", { tls: { verify_https_client: true } }],
  ["tls.verify_server_hostname", { tls: { verify_server_hostname: true } }],
])("refuses to start without the protection that %s asks for", (field, settings) => {
  expect(resolved(settings)).toMatchObject({ ok: false, failure: { code: "not_built", field } });
});

it("accepts settings that turn encryption off", () => {
  expect(resolved({ tls: { http: false, rpc: false }, server: { encrypt: "" } }).ok).toBe(true);
});

it("listens for RPC on addresses.rpc, or on bind_addr if that is not set", () => {
  const settings = { bind_addr: "0.0.0.0", addresses: { rpc: "127.0.0.1" } };
  expect(resolved(settings)).toMatchObject({ value: { rpcAddress: "127.0.0.1", httpAddress: "0.0.0.0" } });
  expect(resolved({ bind_addr: "0.0.0.0" })).toMatchObject({ value: { rpcAddress: "0.0.0.0" } });
});
