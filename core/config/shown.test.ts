import { expect, test } from "vitest";
import { shownSettings } from "./shown.ts";

test("settings have the names and the units of Nomad's API", () => {
  const shown = shownSettings({
    acl: { token_ttl: 30_000 },
    client: { gc_max_allocs: 5, host_volume: { data: { path: "/data" } } },
    consul: { default: { address: "127.0.0.1:8500", token_file: "/token" } },
  });
  expect(shown).toMatchObject({
    ACL: { TokenTTL: 30e9, Enabled: null },
    Client: { GCMaxAllocs: 5, HostVolumes: [{ Name: "data", Path: "/data" }] },
    Consuls: [{ Name: "default", Addr: "127.0.0.1:8500", TokenFile: "/token" }],
  });
});

test("no secret is shown", () => {
  const shown = shownSettings({
    acl: { replication_token: "planted" },
    server: { encrypt: "planted", retry_join: ['provider=aws secret_access_key=planted session_token="a planted"'] },
    client: { meta: { db_password: "planted" }, options: { "docker.auth": "planted" } },
    consul: { default: { token: "planted", auth: "user:planted", address: "https://user:planted@consul" } },
    vault: { default: { token: "planted" } },
    keyring: { transit: { token: "planted" } },
    telemetry: { circonus_api_token: "planted", circonus_submission_url: "https://circonus/put?key=planted" },
    snapshots: { s3: { access_key_id: "planted", secret_access_key: "planted" } },
    plugin: { docker: { config: { auth: { config: "planted" }, registries: [{ password: "planted" }] } } },
  });
  expect(JSON.stringify(shown)).not.toContain("planted");
});
