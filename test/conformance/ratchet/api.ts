import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { AnswerSchemas } from "#test/requests";
import { conformanceFolder } from "#test/support";
import { startTestAgent } from "./agent.ts";
import { describeGaps, gapsOf } from "./gaps.ts";
import type { CaseResult } from "./ledger.ts";
import { isOnlyMissingFeatures, isOurs } from "./ours.ts";

interface Step {
  readonly name?: string;
  readonly method?: string;
  readonly path?: string;
  readonly retryUntil?: { timeout?: string };
}

interface Answer {
  readonly status?: number;
  readonly text?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface Scenario {
  readonly agent: readonly string[];
  readonly steps: Step[];
}

type OnStep = (step: Step, result: Answer, differences: readonly string[]) => void;

interface Player {
  runScenario(scenario: Scenario, options: { readonly address: string; readonly onStep: OnStep }): Promise<number>;
}

class Stop extends Error {}

const schemas = await AnswerSchemas.load();

/** The time limit for retrying a step that is known to fail. */
const KNOWN_FAILURE_TIMEOUT = "3s";

/**
 * Plays a scenario against a new agent until a step fails. `expected` is the number of steps that are known to pass.
 */
export async function playScenario(name: string, expected: number): Promise<CaseResult> {
  const scenario = JSON.parse(readFileSync(join(conformanceFolder("api"), `${name}.json`), "utf8")) as Scenario;
  const gaps = gapsOf("api", name);
  const missed: string[] = [];
  for (const [at, step] of scenario.steps.entries())
    if (at >= expected + gaps.size && step.retryUntil) step.retryUntil.timeout = KNOWN_FAILURE_TIMEOUT;
  const player = (await import(pathToFileURL(join(conformanceFolder("."), "replay.mjs")).href)) as Player;
  const agent = await startTestAgent(scenario.agent).catch((error: unknown) => String(error));
  if (typeof agent === "string")
    return { passed: 0, total: scenario.steps.length, failure: `agent: ${agent.split("\n").slice(0, 3).join(" ")}` };
  let failed: { step: Step; differences: readonly string[] } | undefined;
  const onStep: OnStep = (step, result, all) => {
    const undescribed = schemaFaultOf(step, result);
    if (undescribed !== undefined) {
      failed = { step, differences: [undescribed] };
      throw new Stop();
    }
    const differences = all.filter((difference) => !isOurs("api", name, step.name ?? "", difference));
    if (
      isOnlyMissingFeatures(differences, result.text ?? "") ||
      isOurs("api", name, step.name ?? "", `${result.status} ${result.text}`)
    )
      return;
    const gap = gaps.get(step.name ?? "");
    if (gap && differences.every((difference) => gap.test(difference))) return void missed.push(step.name ?? "");
    failed = { step, differences };
    throw new Stop();
  };
  try {
    await player.runScenario(scenario, { address: agent.address, onStep });
  } catch (error) {
    if (!(error instanceof Stop)) throw error;
  } finally {
    await agent.stop();
  }
  const total = scenario.steps.length;
  if (!failed) return { passed: total - missed.length, total, failure: describeGaps(missed) };
  return {
    passed: scenario.steps.indexOf(failed.step) - missed.length,
    total,
    failure: `${failed.step.name}: ${failed.differences.slice(0, 3).join("; ")}`,
  };
}

/**
 * Validates an answer against `/v1/openapi.json`. This is done here because the recorded scenarios also cover endpoints
 * that need a real node.
 */
function schemaFaultOf(
  { method = "GET", path = "" }: Step,
  { status, text = "", headers }: Answer,
): string | undefined {
  if (status === undefined) return undefined;
  return schemas.faultOf(method, path, { status, text, contentType: headers?.["content-type"] ?? "" });
}
