import type { Keys } from "./key.ts";

export const meshKeys = {
  provider: { kind: "choice", choices: ["consul", "native"] },
  certificate_ttl: { kind: "duration" },
  endpoint: {
    kind: "labelled",
    keys: {
      url: { kind: "text" },
      uses: { kind: "list" },
      namespaces: { kind: "list" },
      secret_headers: { kind: "map" },
    },
  },
} as const satisfies Keys;
