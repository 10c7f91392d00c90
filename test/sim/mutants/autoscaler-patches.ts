import type { Mutant } from "./mutant.ts";

const common = { row: "autoscaler", witness: { curves: 2000 } };

export const autoscalerMutants: readonly Mutant[] = [
  {
    ...common,
    name: "noHeadroom",
    what: "a group shrinks to a count at which noise makes it grow again",
    file: "core/autoscaler/strategies.js",
    from: "const HEADROOM = 0.1;",
    to: "const HEADROOM = 0;",
  },
  {
    ...common,
    name: "ignoreLag",
    what: "an old measurement is taken to describe the present allocations",
    file: "core/autoscaler/fleet-history.js",
    from: "nowMs - this.#lagMs",
    to: "nowMs",
  },
  {
    ...common,
    name: "timidGrowth",
    what: "a group grows by one allocation at a time, whatever its load",
    file: "core/autoscaler/scaler.js",
    from: "Math.min(wish.count, max, quotaMax)",
    to: "Math.min(count + 1, max, quotaMax)",
  },
];
