import { expect, test } from "vitest";
import { withPlaces } from "#core/admission";
import { assert } from "#core/base";
import { parseJobFile, validateJob } from "#core/jobspec";
import {
  type AutoscalerSettings,
  defaultSettings,
  type Measurement,
  policyWarnings,
  readPolicy,
  Scaler,
  type Situation,
} from "./mod.ts";

const settings: AutoscalerSettings = { ...defaultSettings, sources: [{ name: "prometheus", namespaces: ["default"] }] };

function read(policy: string, own = settings) {
  const task = 'task "t" {\ndriver = "raw_exec"\n}';
  const text = `job "web" {\ngroup "g" {\nscaling {\nmax = 50\npolicy {\n${policy}\n}\n}\n${task}\n}\n}`;
  const { job: draft, placeOf } = parseJobFile(text, { file: "web.hcl" });
  assert(draft !== undefined && placeOf !== undefined, "the job file is valid");
  const { job, errorText } = validateJob(draft, { newId: () => "id" });
  const errors = withPlaces(errorText, (part) => `line ${placeOf(part).range.start.line}`);
  return { errors, warnings: policyWarnings(job, own), standing: readPolicy(job, job.taskGroups![0]!, own) };
}

const check = (strategy: string, settings = "", rest = 'source = "prometheus"\nquery = "q"', name = "a.b"): string =>
  `check "${name}" {\n${rest}\nstrategy "${strategy}" {\n${settings}\n}\n}`;
const target = check("target-value", "target = 50");

test.each([
  [`cooldown = "soon"\n${target}`, 'line 6: Autoscaler, group "g", scaling.policy.cooldown: must be a duration'],
  [`on_check_error = "stop"\n${target}`, 'on_check_error: must be "fail" or "ignore"'],
  [
    `${check("pass-through", "", 'query = "avg_cpu"', "first")}\n${check("target-value", "target = -1")}`,
    'line 16: Autoscaler, group "g", scaling.policy.check["a.b"].strategy["target-value"].target: must be a number above 0',
  ],
  [check("target-value"), "needs the argument target"],
  [check("threshold", "delta = 1"), "needs lower_bound or upper_bound"],
  [check("threshold", "lower_bound = 1\ndelta = 1\nvalue = 2"), "needs exactly one of delta, percentage and value"],
  [check("pass-through", "", 'query = "avg_cpu_allocated"'), 'did you mean "avg_cpu-allocated"?'],
  [check("pass-through", "", 'source = "drover"\nquery = "mail"'), "must be one of pending_dispatches/JOB"],
  ["check = 3", "must be a block with a name"],
])("a mistake in a policy is refused with its field and line: %#", (policy, error) => {
  expect(read(policy).errors).toContain(error);
});

test.each([
  [check("target-value", "", 'source = "datadog"'), 'no source "datadog"'],
  [check("target-valeu"), 'did you mean "target-value"?'],
  [`${target}\ntarget "aws-asg" {}`, 'the target "aws-asg" is not the group itself'],
  [`${target}\ntarget "nomad-target" {\nJob = "other"\n}`, "is not the group itself"],
  [check("pass-through", "", 'query = "taskgroup_avg_cpu/g/other@secret"'), "no query"],
])("a policy that needs another autoscaler is accepted with a warning, and left alone: %#", (policy, reason) => {
  const shown = expect.stringContaining(reason);
  expect(read(policy)).toMatchObject({ errors: "", warnings: [shown], standing: { state: "external", reason: shown } });
});

test("the policy, the region's mode and the namespaces of a source decide who acts", () => {
  const state = (policy: string, own: Partial<AutoscalerSettings>) =>
    read(policy, { ...settings, ...own }).standing?.state;
  const insisting = `autoscaler = "builtin"\n${target}`;
  expect(state(target, {})).toBe("active");
  expect(state('cooldown = "soon"', {})).toBeUndefined();
  expect(state(`autoscaler = "external"\n${target}`, {})).toBe("external");
  expect([target, insisting].map((each) => state(each, { mode: "opt-in" }))).toEqual(["external", "active"]);
  expect(state(insisting, { mode: "off" })).toBe("external");
  expect(state(insisting, { sources: [{ name: "prometheus", namespaces: ["other"] }] })).toBe("external");
  expect(read(`dry_run = true\n${target}`).warnings.join()).toContain(
    '"dry_run" has no effect (did you mean "dry-run"?)',
  );
});

/** Returns the count that a policy without cooldown chooses for ten allocations that have run for a long time. */
function decide(
  policy: string,
  values: readonly (number | number[] | Measurement)[],
  known: Partial<Situation> = {},
): number {
  const { standing } = read(`cooldown = "0s"\n${policy}`);
  assert(standing?.state === "active", "the region acts on the policy");
  const scaler = new Scaler(standing.plan);
  const limits = { min: 0, max: 50, quotaMax: Infinity, sinceScaledMs: Infinity, hold: undefined };
  const situation = { ...limits, count: 10, running: 10, starting: 0, disconnected: 0, ...known };
  const measurements = values.map((each) =>
    typeof each === "number" || Array.isArray(each) ? { values: [each].flat(), missing: 0 } : each,
  );
  scaler.decide(0, situation, measurements);
  return scaler.decide(60_000, situation, measurements).count;
}

test("a group with disconnected allocations grows, but does not shrink", () => {
  expect([20, 100].map((value) => decide(target, [value], { running: 6, disconnected: 4 }))).toEqual([10, 12]);
});

test("each strategy computes its count", () => {
  expect([70, 50.4, 46, 20, 0].map((value) => decide(target, [value]))).toEqual([14, 10, 10, 5, 0]);
  const limited = check("target-value", 'target = "50"\nmax_scale_up = 2\nmax_scale_down = 1');
  expect([500, 0].map((value) => decide(limited, [value]))).toEqual([12, 9]);
  expect(decide(check("fixed-value", "value = 3", ""), [[]])).toBe(3);
  expect([6.2, 1e300].map((value) => decide(check("pass-through"), [value]))).toEqual([7, 50]);
  const tier = (action: string) => check("threshold", `lower_bound = 5\nupper_bound = 9\n${action}`);
  const actions = ["delta = 2", "percentage = 25", "percentage = -25", "value = 1"];
  expect(actions.map((action) => decide(tier(action), [[5, 5, 5, 5, 5]]))).toEqual([12, 13, 7, 1]);
  expect(decide(tier("delta = 2"), [[9, 5, 5, 5, 5]])).toBe(10);
  expect(decide(tier("delta = 2"), [[5, 5, 5, 5, 5, 9]])).toBe(10);
});

test("the check that keeps the most allocations wins, and a silent check counts only outside a group", () => {
  expect(decide(`${target}\n${target}`, [20, 70])).toBe(14);
  expect(decide(`${target}\n${target}`, [20, 50])).toBe(10);
  const grouped = check("target-value", "target = 50", 'source = "prometheus"\nquery = "q"\ngroup = "x"');
  expect(decide(`${grouped}\n${grouped}`, [20, 50])).toBe(5);
});

test("missing data never shrinks a group, and stops it from growing only if errors are fatal", () => {
  const [both, away] = [`${target}\n${target}`, { error: "away" }];
  expect([20, 70].map((value) => decide(both, [value, away]))).toEqual([10, 14]);
  expect(decide(`on_check_error = "fail"\n${both}`, [70, away])).toBe(10);
  expect(decide(target, [Number.NaN])).toBe(10);
  expect(decide(target, [{ values: [0], missing: 1 }])).toBe(10);
});

test("allocations that cannot be placed do not drive the count up, and usage alone never drives it to zero", () => {
  expect(decide(target, [100], { running: 5 })).toBe(10);
  expect(decide(check("target-value", "target = 50", 'query = "avg_cpu"'), [0])).toBe(1);
});

test("a policy whose only check is misspelt gets a warning", () => {
  expect(read('checks "cpu" {}').warnings.join()).toContain('"checks" has no effect (did you mean "check"?)');
  expect(read("owner = 1").warnings).toEqual([]);
});
