import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { checkHcl } from "./hcl-target.ts";
import { hostileTexts } from "./hostile.ts";

/** On Linux, the first number in this file is the processor time that the reading thread has used, in nanoseconds. */
const THREAD_TIME = "/proc/thread-self/schedstat";

test.each(Object.entries(hostileTexts))("an expensive job file is parsed or refused in time: %s", (_, text) => {
  const before = processorMs();
  expect(checkHcl(text)).toBeUndefined();
  // The time covers parsing the file, and formatting it twice if that is possible.
  expect(processorMs() - before).toBeLessThan(4000);
});

/**
 * Returns the CPU time of this thread if possible. Other test files run in other threads, so the time of the whole
 * process would include theirs.
 */
function processorMs(): number {
  if (existsSync(THREAD_TIME)) return Number(readFileSync(THREAD_TIME, "utf8").split(" ")[0]) / 1e6;
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
