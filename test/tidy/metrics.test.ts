import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Metric, metricTable, prometheusName } from "#core/telemetry";
import { conformanceFolder, isConformancePresent } from "#test/support";
import { absentMetrics, metricsPage } from "./metrics.ts";

const path = join(import.meta.dirname, "../../docs/reference/metrics.md");
const RECORDED = "metrics-names.txt";
/**
 * The labels of Nomad that Drover omits. docs/reference/metrics.md explains the first. `op` names a step that Drover's
 * log entries do not have.
 */
const MISSING_LABELS = ["node_scheduling_eligibility", "op"];

test("the generated page of metrics is up to date", () => {
  if (process.env["DROVER_WRITE_METRICS"]) writeFileSync(path, metricsPage());
  expect(readFileSync(path, "utf8"), "generate it again with DROVER_WRITE_METRICS=1").toBe(metricsPage());
});

test.runIf(isConformancePresent(RECORDED))(
  "every recorded metric has its type and labels, or a reason to be absent",
  () => {
    const lines = readFileSync(conformanceFolder(RECORDED), "utf8").match(/^nomad.*/gm) ?? [];
    const absent = absentMetrics.flatMap(([names]) => names);
    const declared = new Map<string, Metric | "absent">();
    for (const [name, metric] of [
      ...Object.entries<Metric>(metricTable),
      ...absent.map((each) => [each, "absent"] as const),
    ]) {
      expect(declared.has(name), name).toBe(false);
      declared.set(name, metric).set(prometheusName(name), metric);
    }
    expect(lines.length).toBeGreaterThan(300);
    for (const line of lines) {
      const [name = "", type, ...labels] = line.split(/[ {},]+/).filter((word) => word !== "");
      const metric = declared.get(name);
      expect(metric, name).toBeDefined();
      if (typeof metric !== "object" || type === undefined) continue;
      expect(metric.type, name).toBe(type);
      expect([...metric.labels, ...MISSING_LABELS], name).toEqual(expect.arrayContaining(labels));
    }
  },
);
