import { expect, test } from "vitest";
import type { JobDraft } from "#core/model";
import { driverSuggestion, pluginConfigWarnings } from "./plugin-drivers.ts";

test("the schema of a node cannot put control characters or long texts into a warning", () => {
  const schema = JSON.stringify({ attr: { name: `a\u001b[2J\n* Job.${"b".repeat(10_000)}`, required: true } });
  const job = { taskGroups: [{ tasks: [{ driver: "lxc", config: {} }] }] } as unknown as JobDraft;
  const [warning] = pluginConfigWarnings(job, () => new Map([["lxc", new Set([schema])]]));
  expect(warning).toMatch(/^Job\.TaskGroups\[0\]\.Tasks\[0\]\.Config: a \[2J \* Job\.b{1,500}$/);
});

test("a job that names the file of a plugin is told the name of its driver", () => {
  expect(driverSuggestion("nomad-driver-lxc", new Map([["lxc", new Set([""])]]))).toBe('; did you mean "lxc"?');
});
