import { expect, test } from "vitest";
import { ManualTime, MemoryLogger } from "#test/clients";
import { openKeyWrapper } from "./key-wrapper.ts";

const transit = { key_name: "drover", mount_path: "transit" };

test.each([
  ["does not support that key service", { awskms: {} }],
  ["exactly one", { transit: { ...transit, active: false } }],
  ["exactly one", { transit: { ...transit, active: true }, aead: { active: true } }],
  ["needs key_name and mount_path", { transit: {} }],
  ["must be a URL", { transit: { ...transit, address: "vault:8200" } }],
  ["cannot load the certificates", { transit: { ...transit, tls_ca_cert: "/nonexistent.pem" } }],
])("refuses to start instead of falling back to a key on disk: %s", async (message, keyring) => {
  const opened = await openKeyWrapper({ keyring }, "", { timers: new ManualTime(), logger: new MemoryLogger() });
  expect(!opened.ok && opened.failure.message).toContain(message);
});
