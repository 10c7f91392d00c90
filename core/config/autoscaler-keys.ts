import type { Keys } from "./key.ts";

export const autoscalerKeys = {
  mode: { kind: "choice", choices: ["on", "opt-in", "off"] },
  default_cooldown: { kind: "duration" },
  default_evaluation_interval: { kind: "duration" },
  prometheus: {
    kind: "labelled",
    keys: {
      url: { kind: "text" },
      namespaces: { kind: "list" },
      secret_headers: { kind: "map" },
    },
  },
} as const satisfies Keys;
