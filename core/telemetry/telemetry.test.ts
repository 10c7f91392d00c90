import { expect, test } from "vitest";
import { orThrow, Prng } from "#core/base";
import { ManualTime } from "#test/clients";
import { metricsJsonPieces, prometheusPieces } from "./formats.ts";
import { type Metrics, type MetricsSnapshot, reading, SERIES_MAX } from "./metrics.ts";
import { createTelemetry } from "./telemetry.ts";
import { parseTraceParent, SPANS_MAX, traceParentOf, type Tracer } from "./tracer.ts";

type Block = Parameters<typeof createTelemetry>[0];

const create = (block: Block) => createTelemetry(block, "box", { clock: new ManualTime(), random: new Prng(1) });
const open = (block: Block = {}) => orThrow(create({ disable_hostname: true, ...block }));
const ofJob = (job: string) => ({ namespace: "default", job, eval_type: "batch", triggered_by: "job-register" });

function snapshotOf(metrics: Metrics): MetricsSnapshot {
  const steps = metrics.snapshot();
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}

const page = (metrics: Metrics): string => [...prometheusPieces(snapshotOf(metrics))].join("");
const json = (metrics: Metrics) => JSON.parse([...metricsJsonPieces(snapshotOf(metrics))].join("")) as object;

test("the Prometheus output escapes labels, leaves out empty ones, and names the host", () => {
  const { metrics } = open({ disable_hostname: false });
  metrics.addCollector(() => [reading("nomad.nomad.blocked_evals.job.cpu", 5, { namespace: "", job: 'a"\\\n' })]);
  metrics.record("nomad.raft.apply", 2);
  metrics.count("nomad.raft.apply");
  expect(page(metrics).replace(/^# HELP .*\n/gm, "")).toBe(
    '# TYPE nomad_nomad_blocked_evals_job_cpu gauge\nnomad_nomad_blocked_evals_job_cpu{job="a\\"\\\\\\n",host="box"} 5\n' +
      '# TYPE nomad_raft_apply counter\nnomad_raft_apply{host="box"} 3\n',
  );
});

test("quantiles are nearly exact and cover the retention period, while sums cover everything", () => {
  const { metrics } = open();
  for (let value = 0; value < 1000; value++) metrics.record("nomad.raft.commitTime", value);
  for (let interval = 0; interval < 6; interval++) metrics.nextInterval();
  const found = [...page(metrics).matchAll(/quantile="(.*)"} (.*)/g)];
  expect(found).toHaveLength(3);
  for (const [, rank, value] of found) expect(Math.abs(Number(value) / (Number(rank) * 1000) - 1)).toBeLessThan(0.025);
  metrics.nextInterval();
  expect(page(metrics)).toContain('"0.99"} NaN\nnomad_raft_commitTime_sum 499500\nnomad_raft_commitTime_count 1000\n');
});

test("JSON shows the last complete interval", () => {
  const { metrics } = open();
  for (const value of [2, 4, 6]) metrics.record("nomad.raft.commitTime", value);
  metrics.nextInterval();
  metrics.record("nomad.raft.commitTime", 100);
  const sample = { Name: "nomad.raft.commitTime", Count: 3, Sum: 12, Rate: 1.2, Min: 2, Max: 6, Mean: 4, Stddev: 2 };
  expect(json(metrics)).toMatchObject({ Counters: [], Samples: [sample] });
});

test("label sets beyond the limit are added up, and the series of idle jobs are dropped", () => {
  const { metrics } = open();
  for (let job = 0; job < SERIES_MAX + 7; job++) metrics.record("nomad.nomad.broker.wait_time", 1, ofJob(`${job}`));
  expect(page(metrics).match(/wait_time_count/g)).toHaveLength(SERIES_MAX + 1);
  expect(page(metrics)).toMatch(/wait_time_count\{namespace="_other",job="_other".*\} 7\n/);
  for (let interval = 0; interval < 61; interval++) metrics.nextInterval();
  metrics.record("nomad.nomad.broker.wait_time", 1, ofJob("new"));
  expect(page(metrics).match(/wait_time_count.*/g)).toEqual([expect.stringContaining('job="new"')]);
  expect(page(metrics)).toContain('drover_telemetry_dropped{kind="series"} 7\n');
});

test.each<[Block, string[]]>([
  [{ prefix_filter: ["-nomad.raft", "+nomad.raft.barrier"] }, ["nomad_raft_barrier", "nomad_serf_member_join"]],
  [{ prefix_filter: ["+nomad.raft.a"], filter_default: false }, ["nomad_raft_apply"]],
  [{ prefix_filter: ["+nomad", "-nomad"] }, []],
])("with %j, the longest matching prefix decides which metrics are kept", (block, names) => {
  const { metrics } = open(block);
  for (const name of ["nomad.raft.apply", "nomad.raft.barrier", "nomad.serf.member.join"] as const) metrics.count(name);
  expect(page(metrics).match(/^nomad\w+/gm) ?? []).toEqual(names);
});

test.each<[Block, string]>([
  [{ prefix_filter: ["nomad"] }, "prefix_filter"],
  [{ collection_interval: 0 }, "collection_interval"],
  [{ in_memory_retention_period: 1 }, "in_memory_retention_period"],
  [{ otlp: { sample_ratio: 2 } }, "otlp.sample_ratio"],
])("%j is refused", (block, key) => {
  expect(create(block)).toMatchObject({ failure: { field: `telemetry.${key}` } });
});

test("only valid traceparent headers are accepted", () => {
  const header = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;
  const context = parseTraceParent(header);
  expect(context && traceParentOf(context)).toBe(header);
  expect(parseTraceParent(`01${header.slice(2)}-later`)).toEqual(context);
  const invalid = [`${header}-x`, `ff${header.slice(2)}`, header.replaceAll("a", "0"), header.toUpperCase(), ""];
  expect(invalid.map((each) => parseTraceParent(each))).toEqual(invalid.map(() => undefined));
});

test("a share of new traces is sampled, a parent's decision is followed, and the queue has a limit", () => {
  expect(open().tracer).toBeUndefined();
  const telemetry = open({ otlp: { endpoint: "http://collector", sample_ratio: 0.25 } });
  const tracer = telemetry.tracer as Tracer;
  const roots = Array.from({ length: 1000 }, () => tracer.contextUnder(undefined));
  const finish = (context = roots[0]) =>
    tracer.finish({ context: tracer.contextUnder(context), name: "child", startMs: 0, attributes: {} });
  for (const root of roots) finish(root);
  const sampled = roots.filter(({ isSampled }) => isSampled);
  expect(sampled.length / 1000).toBeCloseTo(0.25, 1);
  expect(tracer.take(1000).map(({ context }) => context.parentId)).toEqual(sampled.map(({ spanId }) => spanId));
  for (let count = 0; count < SPANS_MAX + 3; count++) finish(sampled[0]);
  expect(page(telemetry.metrics)).toContain('drover_telemetry_dropped{kind="span"} 3\n');
});
