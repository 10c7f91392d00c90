import type { Keys } from "./key.ts";

export const meshKeys = {
  provider: { kind: "choice", choices: ["consul", "native"] },
  certificate_ttl: { kind: "duration" },
} as const satisfies Keys;
