import { afterAll, describe, expect, it } from "vitest";
import { TemplateRenderer } from "#client/template";
import { isConformancePresent } from "#test/support";
import { agentCases, playAgentCase, recordedOutcome } from "./play.ts";

const cases = agentCases();
const renderer = new TemplateRenderer({ timeMs: 10_000, memoryMib: 256 });
afterAll(() => renderer.close());

function lines(text: string): string {
  return text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "")
    .join("\n");
}

/**
 * Removes indentation and empty lines from validation errors, because their layout has nothing to do with templates.
 */
function comparable(outcome: ReturnType<typeof recordedOutcome>): unknown {
  return outcome.kind === "refused" ? { ...outcome, message: lines(outcome.message) } : outcome;
}

describe.skipIf(!isConformancePresent("template-agent"))("the recorded templates of jobs on a real agent", () => {
  it.each(cases.map((one) => [one.name, one] as const))("%s has the recorded outcome", async (_, one) => {
    expect(comparable(await playAgentCase(one, renderer))).toEqual(comparable(recordedOutcome(one)));
  });

  it("all recorded cases are present", () => {
    process.stderr.write(`template agent cases: ${cases.length} played\n`);
    expect(cases).toHaveLength(36);
  });
});
