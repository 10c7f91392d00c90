import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { measureProcessor } from "./processor.ts";

test("the capacity follows the maximum speed of the processor, and not its current speed", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-processor-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { cores, mhz } = measureProcessor(folder);
  expect(mhz).toBeGreaterThan(0);
  mkdirSync(join(folder, "cpu0/cpufreq"), { recursive: true });
  writeFileSync(join(folder, "cpu0/cpufreq/cpuinfo_max_freq"), "9100000\n");
  expect(measureProcessor(folder)).toMatchObject({ mhz: 9100, totalMhz: cores * 9100 });
});
