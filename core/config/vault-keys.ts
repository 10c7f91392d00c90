import type { Keys } from "./key.ts";

const identityKeys = {
  aud: { kind: "list" },
  ttl: { kind: "duration" },
  env: { kind: "bool" },
  file: { kind: "bool" },
  filepath: { kind: "text" },
  extra_claims: { kind: "map" },
} as const satisfies Keys;

export const vaultKeys = {
  name: { kind: "text" },
  enabled: { kind: "bool" },
  create_from_role: { kind: "text" },
  namespace: { kind: "text" },
  address: { kind: "text" },
  jwt_auth_backend_path: { kind: "text" },
  ca_file: { kind: "text" },
  ca_path: { kind: "text" },
  cert_file: { kind: "text" },
  key_file: { kind: "text" },
  tls_skip_verify: { kind: "bool" },
  tls_server_name: { kind: "text" },
  default_identity: { kind: "block", keys: identityKeys },
  token: { kind: "text" },
} as const satisfies Keys;
