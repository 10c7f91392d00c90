import type { Keys } from "./key.ts";

const bucketKeys = {
  bucket: { kind: "text" },
  prefix: { kind: "text" },
  region: { kind: "text" },
  endpoint: { kind: "text" },
  access_key_id: { kind: "text" },
  secret_access_key: { kind: "text" },
} as const satisfies Keys;

export const snapshotKeys = {
  interval: { kind: "duration" },
  retain: { kind: "int" },
  path: { kind: "text" },
  s3: { kind: "block", keys: bucketKeys },
} as const satisfies Keys;
