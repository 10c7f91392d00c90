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

test("a misspelled driver is compared with a limited number of the drivers that nodes report", () => {
  const names = [...Array.from({ length: 100 }, (_, at) => `other-${at}`), "firecracker"];
  expect(driverSuggestion("firecraker", new Map(names.map((name) => [name, new Set([""])])))).toBe("");
});

test("the defaults in a schema are not evaluated, and large schemas are applied to only a few tasks", () => {
  const literal = { value: "[for endless in".padEnd(60_000) };
  const schema = JSON.stringify({ default: { primary: { attr: { name: "image" } }, default: { literal } } });
  const tasks = Array.from({ length: 50 }, () => ({ driver: "lxc", config: { imgae: "a" } }));
  const job = { taskGroups: [{ tasks }] } as unknown as JobDraft;
  expect(pluginConfigWarnings(job, () => new Map([["lxc", new Set([schema])]]))).toHaveLength(8);
});
