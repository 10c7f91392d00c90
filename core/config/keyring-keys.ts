import type { Keys } from "./key.ts";

/** The keys of `keyring` blocks. All but the first two belong to the provider "transit". */
export const keyringKeys = {
  name: { kind: "text" },
  active: { kind: "bool" },
  address: { kind: "text" },
  token: { kind: "text" },
  namespace: { kind: "text" },
  mount_path: { kind: "text" },
  key_name: { kind: "text" },
  key_id_prefix: { kind: "text" },
  disable_renewal: { kind: "bool" },
  tls_ca_cert: { kind: "text" },
  tls_client_cert: { kind: "text" },
  tls_client_key: { kind: "text" },
  tls_server_name: { kind: "text" },
  tls_skip_verify: { kind: "bool" },
} as const satisfies Keys;
