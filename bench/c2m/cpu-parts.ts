import { type Profiler, Session } from "node:inspector/promises";

/**
 * The functions that belong to each part of the work. If a stack contains several of them, the innermost one counts.
 */
const parts: Readonly<Record<string, readonly string[]>> = {
  schedule: ["scheduleInSteps"],
  check: ["checkPlanInSteps"],
  encode: ["planEntries", "encodeCommand"],
  apply: ["apply"],
  push: ["changed", "#pushSlice"],
  report: ["report", "#writeNext"],
  snapshot: ["pieces"],
};

/** The sampling interval. It is long because sampling itself adds to the measured processor time. */
const INTERVAL_US = 10_000;

/** Measures how much processor time each part of the work takes, by sampling the stack. */
export class CpuParts {
  readonly #session = new Session();

  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post("Profiler.enable");
    await this.#session.post("Profiler.setSamplingInterval", { interval: INTERVAL_US });
    await this.#session.post("Profiler.start");
  }

  /** Returns each part's share of the non-idle samples. */
  async stop(): Promise<ReadonlyMap<string, number>> {
    const { profile } = await this.#session.post("Profiler.stop");
    this.#session.disconnect();
    return sharesOf(profile);
  }
}

function sharesOf({ nodes, samples = [] }: Profiler.Profile): ReadonlyMap<string, number> {
  const partOfFunction = new Map(Object.entries(parts).flatMap(([part, names]) => names.map((name) => [name, part])));
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const partOfNode = new Map<number, string>();
  const assign = (node: Profiler.ProfileNode, inherited: string): void => {
    const name = node.callFrame.functionName;
    const part = name === "(garbage collector)" ? "collector" : (partOfFunction.get(name) ?? inherited);
    partOfNode.set(node.id, name === "(idle)" ? "idle" : part);
    for (const child of node.children ?? []) assign(byId.get(child) as Profiler.ProfileNode, part);
  };
  if (nodes[0]) assign(nodes[0], "rest");
  const counts = new Map<string, number>();
  let busy = 0;
  for (const sample of samples) {
    const part = partOfNode.get(sample) ?? "rest";
    if (part === "idle") continue;
    busy++;
    counts.set(part, (counts.get(part) ?? 0) + 1);
  }
  return new Map([...counts].map(([part, count]) => [part, count / Math.max(1, busy)]));
}
