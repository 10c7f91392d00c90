import { type ScalingCheck, type Query, queues, type Strategy, usageMetrics, usageOperations } from "./plan.ts";
import { type NumberRule, quote, type Section, suggestion } from "./section.ts";

const WINDOW_MS = 60_000;

const ANY: NumberRule = [() => true, "a number"];
const POSITIVE: NumberRule = [(value) => value > 0, "a number above 0"];
const FRACTION: NumberRule = [(value) => value >= 0 && value < 1, "at least 0 and below 1"];
const WHOLE: NumberRule = [Number.isInteger, "a whole number"];
const COUNT: NumberRule = [(value) => Number.isInteger(value) && value >= 0, "a whole number that is not negative"];

const usageQueries: ReadonlyMap<string, Query> = new Map(
  usageOperations.flatMap((operation) =>
    usageMetrics.map((metric) => [`${operation}_${metric}`, { kind: "usage", operation, metric }] as const),
  ),
);

type ReadStrategy = (block: Section) => Strategy | undefined;

const strategies: ReadonlyMap<string, ReadStrategy> = new Map<string, ReadStrategy>([
  ["target-value", readTargetValue],
  ["threshold", readThreshold],
  ["fixed-value", (block) => ({ kind: "fixed-value", value: required(block, "value", COUNT) })],
  ["pass-through", () => ({ kind: "pass-through" })],
]);

/** Reads a `check` block. If the result is undefined, the problems of the block say why. */
export function readCheck(
  block: Section,
  sources: readonly string[],
  failsByDefault: boolean,
): ScalingCheck | undefined {
  const strategy = readStrategy(block);
  const query = readQuery(block, strategy, sources);
  const onError = block.choice("on_error", ["fail", "ignore"]);
  const group = block.text("group") ?? "";
  block.warnOfUnknown();
  const failsOnError = onError === undefined ? failsByDefault : onError === "fail";
  return strategy && query && { name: block.label, group, failsOnError, query, strategy };
}

function readStrategy(check: Section): Strategy | undefined {
  const [block, second] = check.blocks("strategy");
  if (!block || second) return check.refuse("", 'needs exactly one strategy, such as strategy "target-value" { … }');
  const read = strategies.get(block.label);
  if (!read) return foreign(check, `strategy ${quote(block.label)}${suggestion(block.label, strategies.keys())}`);
  const strategy = read(block);
  block.warnOfUnknown();
  return strategy;
}

function readTargetValue(block: Section): Strategy {
  return {
    kind: "target-value",
    target: required(block, "target", POSITIVE),
    threshold: block.number("threshold", FRACTION) ?? 0.01,
    maxUp: block.number("max_scale_up", COUNT) ?? Infinity,
    maxDown: block.number("max_scale_down", COUNT) ?? Infinity,
  };
}

function readThreshold(block: Section): Strategy | undefined {
  const lower = block.number("lower_bound", ANY) ?? -Infinity;
  const upper = block.number("upper_bound", ANY) ?? Infinity;
  const trigger = block.number("within_bounds_trigger", COUNT) ?? 5;
  if (!block.has("lower_bound") && !block.has("upper_bound")) block.refuse("", "needs lower_bound or upper_bound");
  if (lower >= upper) block.refuse("upper_bound", "must be above lower_bound");
  const [action, second] = (["delta", "percentage", "value"] as const).filter((name) => block.has(name));
  if (!action || second) return block.refuse("", "needs exactly one of delta, percentage and value");
  const amount = required(block, action, { delta: WHOLE, percentage: ANY, value: COUNT }[action]);
  return { kind: "threshold", lower, upper, trigger, action, amount };
}

function required(block: Section, name: string, rule: NumberRule): number {
  if (!block.has(name)) block.refuse("", `needs the argument ${name}`);
  return block.number(name, rule) ?? 0;
}

function readQuery(block: Section, strategy: Strategy | undefined, sources: readonly string[]): Query | undefined {
  const source = block.text("source") || "nomad-apm";
  const text = block.text("query") ?? "";
  const isInstant = block.text("query_window") === "instant";
  const windowMs = isInstant ? 0 : (block.durationMs("query_window") ?? WINDOW_MS);
  const offsetMs = block.durationMs("query_window_offset") ?? 0;
  if (strategy?.kind === "fixed-value") return { kind: "none" };
  const known = ["nomad-apm", "drover", ...sources];
  if (!known.includes(source))
    return foreign(block, `source ${quote(source)} for this namespace${suggestion(source, known)}`);
  if (text === "") return block.refuse("", "needs the argument query");
  if (source === "nomad-apm") return readUsageQuery(block, text);
  if (source === "drover") return readQueueQuery(block, text);
  const isRange = strategy?.kind === "threshold" && windowMs > 0;
  return { kind: "prometheus", source, text, windowMs, offsetMs, isRange };
}

function readUsageQuery(block: Section, text: string): Query | undefined {
  // These forms measure nodes or other jobs, which the author of the policy may not be allowed to read.
  if (text.includes("/") || text.startsWith("percentage-allocated")) return foreign(block, `query ${quote(text)}`);
  const form = `${usageOperations.join("|")}, an underscore, and ${usageMetrics.join("|")}`;
  return usageQueries.get(text) ?? block.refuse("query", `must be ${form}${suggestion(text, usageQueries.keys())}`);
}

function readQueueQuery(block: Section, text: string): Query | undefined {
  const queue = queues.find((name) => text.startsWith(`${name}/`) && text !== `${name}/`);
  if (queue) return { kind: "queue", queue, jobId: text.slice(queue.length + 1) };
  return block.refuse("query", `must be one of ${queues.map((name) => `${name}/JOB`).join(", ")}`);
}

function foreign({ problems }: Section, what: string): undefined {
  problems.foreign.push(`the region has no ${what}`);
  return undefined;
}
