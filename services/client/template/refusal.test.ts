import { expect, test } from "vitest";
import { missingFeatures } from "#core/features";
import { Template } from "#core/model";
import { empty } from "#core/schema";
import { templateFunctions } from "#core/template";
import { sampleGroup, sampleJob, sampleTask } from "#test/support";

function isRefused(embeddedTmpl: string, more: Partial<Template> = {}): boolean {
  const tasks = [sampleTask({ templates: [empty(Template, { embeddedTmpl, ...more })] })];
  return missingFeatures(sampleJob({ taskGroups: [sampleGroup({ tasks })] }), () => true).some(
    ({ block }) => block === "template",
  );
}

test("a job is refused for exactly those functions whose data a node cannot provide", () => {
  const variables = ["nomadVar", "nomadVarExists", "nomadVarList", "nomadVarListSafe"];
  const provided = new Set(["nomadService", "nomadServices", "file", ...variables]);
  const lacking = templateFunctions.filter(({ kind, name }) => kind === "data" && !provided.has(name));
  expect(templateFunctions.filter(({ name }) => isRefused(`{{ with (${name} "a") }}`))).toEqual(lacking);
});

test("the name of such a function is harmless in texts, comments, fields and variables", () => {
  expect(isRefused('key {{ "}} {{ \\" key" }} key {{/* key */}}{{ $key := .key }}{{ `key` }}{{ "key')).toBe(false);
  expect(isRefused("{{ key }}", { leftDelim: "[[", rightDelim: "]]" })).toBe(false);
  expect(isRefused('[[ "]]" | key]]', { leftDelim: "[[", rightDelim: "]]" })).toBe(true);
});
