import { isBatchJob, isDeploymentActive } from "#core/model";
import { Checks, type Violation } from "./checks.ts";
import { Operator } from "./operator.ts";
import { Region } from "./region.ts";
import { plainSettings, PROGRESS_DEADLINE_MS, type Scenario } from "./scenario.ts";

const REST_SECONDS = 80;
const ROLLOUT_MAX_SECONDS = (8 * PROGRESS_DEADLINE_MS) / 1000;

/** Runs the steps of a scenario, ends all faults, and finally rolls out a version that must succeed. */
export async function runScenario(scenario: Scenario, print?: (line: string) => void): Promise<Violation | undefined> {
  const { settings, steps } = scenario;
  const region = new Region();
  const [operator, checks] = [new Operator(region, settings), new Checks(region, settings)];
  const note = transcriptOf(region, checks, print);
  region.onPlan = (decision) => {
    note();
    checks.planned(decision);
  };
  region.onPropose = (command) => checks.proposed(command);
  region.onTick = () => {
    note();
    checks.ticked();
  };
  region.leader.lead(true);
  await region.pass(2);
  await operator.actions.release(0);
  await region.pass(settings.startupMs / 1000 + 6);
  for (const [action, choice, waitSeconds] of steps) {
    note(`${action} (${choice})`);
    await operator.actions[action](choice);
    checks.acted();
    await region.pass(waitSeconds);
  }
  note("all faults end");
  await operator.restore();
  await rest(region, operator);
  checks.rested();
  if (checks.violation) return checks.violation;
  note("last release");
  await operator.actions.release(0);
  await rest(region, operator);
  checks.rested();
  const isRolledOut = isBatchJob(settings) || region.wanted === 0 || region.deployment?.status === "successful";
  checks.expect(isRolledOut, "last release", "a version that works fails without any fault");
  return checks.violation;
}

async function rest(region: Region, operator: Operator): Promise<void> {
  for (let [seconds, quiet] = [0, 0]; seconds < ROLLOUT_MAX_SECONDS && quiet < REST_SECONDS; seconds += 10) {
    await region.pass(10);
    const isActive = region.deployment !== undefined && isDeploymentActive(region.deployment);
    quiet = isActive ? 0 : quiet + 10;
    if (region.deployment?.statusDescription.includes("manual")) await operator.actions.promote(0);
  }
}

function transcriptOf(region: Region, checks: Checks, print?: (line: string) => void): (step?: string) => void {
  let last = "";
  return (step) => {
    if (!print || checks.violation) return;
    const line = step === undefined ? `  ${region.describe()}` : step;
    if (line !== last || step !== undefined)
      print(`${String(Math.floor(region.clock.nowMs() / 1000)).padStart(5)} s ${line}`);
    if (step === undefined) last = line;
  };
}

/** Removes the steps and settings without which the same check still fails. */
export async function shrink(scenario: Scenario, check: string): Promise<Scenario> {
  const { settings, steps } = scenario;
  const simpler = [
    ...steps.map((_, at) => ({ settings, steps: steps.toSpliced(at, 1) })).reverse(),
    ...Object.entries(plainSettings)
      .filter(([name, value]) => settings[name as keyof typeof plainSettings] !== value)
      .map(([name, value]) => ({ settings: { ...settings, [name]: value }, steps })),
  ];
  for (const candidate of simpler) if ((await runScenario(candidate))?.check === check) return shrink(candidate, check);
  return scenario;
}
