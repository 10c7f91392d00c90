import type { Keys } from "./key.ts";

const sinkKeys = {
  type: { kind: "choice", choices: ["file"] },
  format: { kind: "choice", choices: ["json"] },
  delivery_guarantee: { kind: "choice", choices: ["enforced", "best-effort"] },
  path: { kind: "text" },
  mode: { kind: "text" },
  rotate_bytes: { kind: "bytes" },
  rotate_duration: { kind: "duration" },
  rotate_max_files: { kind: "int" },
} as const satisfies Keys;

const filterKeys = {
  type: { kind: "choice", choices: ["HTTPEvent"] },
  endpoints: { kind: "list" },
  stages: { kind: "list" },
  operations: { kind: "list" },
} as const satisfies Keys;

export const auditKeys = {
  enabled: { kind: "bool" },
  sink: { kind: "labelled", keys: sinkKeys },
  filter: { kind: "labelled", keys: filterKeys },
} as const satisfies Keys;
