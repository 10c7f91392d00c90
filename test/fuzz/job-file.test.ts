import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { fileFunctions, pureFunctions, randomFunctions } from "#core/hcl";
import { type BlockSpec, jobBlock } from "#core/jobspec";
import { files } from "./job-calls.ts";
import { checkJobFile } from "./job-file-target.ts";
import { JobGenerator } from "./job-generator.ts";

const generator = new JobGenerator(new Prng(1));
const texts = Array.from({ length: 300 }, () => generator.file());

function unwritten(spec: BlockSpec, path: string): string[] {
  const names = [...spec.attributes.keys(), ...spec.blocks.keys()];
  return [
    ...names.filter((name) => !generator.written.get(spec)?.has(name)).map((name) => `${path}.${name}`),
    ...[...spec.blocks].flatMap(([name, nested]) =>
      "spec" in nested ? unwritten(nested.spec, `${path}.${name}`) : [],
    ),
  ];
}

test("the random jobs contain every block and argument of the schema", () => {
  expect(unwritten(jobBlock, "job")).toEqual([]);
});

test("the random jobs call every function", () => {
  const called = new Set(texts.join("").match(/\b\w+(?=\()/g));
  const table = [...pureFunctions, ...fileFunctions(files), ...randomFunctions((count) => new Uint8Array(count))];
  expect(table.map(([name]) => name).filter((name) => !called.has(name))).toEqual([]);
});

test.each(["native", "JSON"])(
  "random jobs in the %s syntax stay the same when they are formatted, registered again and planned",
  (syntax) => {
    const chosen = texts.filter((text) => text.startsWith("{") === (syntax === "JSON"));
    expect(chosen.length).toBeGreaterThan(50);
    for (const text of chosen) expect(() => checkJobFile(text), text).not.toThrow();
  },
  120_000,
);
