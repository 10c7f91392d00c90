import { expect, it } from "vitest";
import type { AgentSettings } from "#core/config";
import { type AgentFlags, resolveOptions } from "./options.ts";

function resolved(settings: AgentSettings, flags: Partial<AgentFlags> = {}): ReturnType<typeof resolveOptions> {
  return resolveOptions(settings, { dev: true, servers: undefined, ...flags }, "host");
}

const tls = { rpc: true, ca_file: "ca.pem", cert_file: "cert.pem", key_file: "key.pem" };

it.each<[string, AgentSettings]>([
  ["server.job_max_count", { server: { job_max_count: -1 } }],
  ["server.job_max_priority", { server: { job_max_priority: 0 } }],
  ["server.job_default_priority", { server: { job_default_priority: 101 } }],
  ["client.min_dynamic_port", { client: { min_dynamic_port: 40_000 } }],
  ["client.min_dynamic_port", { client: { max_dynamic_port: 19_999 } }],
  ["client.servers", { client: { servers: ["http://10.0.0.1:4646"] } }],
  ["tls.ca_file", { tls: { http: true } }],
  ["tls.cert_file", { tls: { rpc: true, ca_file: "ca.pem" } }],
  ["tls.rpc_upgrade_mode", { tls: { ...tls, rpc_upgrade_mode: true } }],
  ["tls.tls_min_version", { tls: { ...tls, tls_min_version: "tls10" } }],
  ["tls.tls_cipher_suites", { tls: { ...tls, tls_cipher_suites: "any" } }],
  ["tls.verify_https_client", { tls: { verify_https_client: true } }],
  ["tls.verify_server_hostname", { tls: { verify_server_hostname: true } }],
])("refuses to start if it cannot honour %s", (field, settings) => {
  expect(resolved(settings)).toMatchObject({ ok: false, failure: { code: "invalid", field } });
});

it("accepts settings that turn encryption off", () => {
  expect(resolved({ tls: { http: false, rpc: false }, server: { encrypt: "" } }).ok).toBe(true);
});

it("listens for RPC on addresses.rpc, or on bind_addr if that is not set", () => {
  const settings = { bind_addr: "0.0.0.0", addresses: { rpc: "127.0.0.1" } };
  expect(resolved(settings)).toMatchObject({ value: { rpcAddress: "127.0.0.1", httpAddress: "0.0.0.0" } });
  expect(resolved({ bind_addr: "0.0.0.0" })).toMatchObject({ value: { rpcAddress: "0.0.0.0" } });
});

it("runs a server and a client with -dev whatever the files say, unless a flag turns one off", () => {
  const off = { client: { enabled: false }, server: { enabled: false } };
  expect(resolved(off)).toMatchObject({ value: { serverEnabled: true, clientEnabled: true } });
  expect(resolved(off, { client: false })).toMatchObject({ value: { serverEnabled: true, clientEnabled: false } });
});
