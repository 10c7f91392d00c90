import { setImmediate } from "node:timers/promises";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { rendererLimits, TemplateRenderer } from "#client/template";
import { settings, text } from "./testing.ts";

const renderer = new TemplateRenderer();
afterAll(() => renderer.close());
const render = () => renderer.render(text("fine"), new Map(), settings);

test("a rendering does not time out if the main thread is blocked for longer than the limit", async () => {
  await render();
  // After this phase of the event loop, timers run before the reply of the worker is read.
  await setImmediate();
  const pass = render();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, rendererLimits.timeMs + 100);
  expect(await pass).toMatchObject({ ok: true });
});

test("more than a thousand concurrent renderings are queued, and none fails", async () => {
  const passes = await Promise.all(Array.from({ length: 1100 }, render));
  expect(passes.filter((pass) => !pass.ok)).toEqual([]);
});

test("a single allocation far beyond the memory limit fails only its own rendering", async () => {
  const small = new TemplateRenderer({ timeMs: 20_000, memoryMib: 96 });
  onTestFinished(() => small.close());
  const greedy = '{{ sprig_repeat 15000000 "a" | sprig_trimAll "b" | len }}';
  const passes = await Promise.all([greedy, "fine"].map((source) => small.render(text(source), new Map(), settings)));
  expect(passes).toMatchObject([
    { failure: { code: "too_large", message: "(dynamic): execute: the template took more than 96 MiB of memory" } },
    { value: { output: "fine" } },
  ]);
});

const patient = new TemplateRenderer({ timeMs: 20_000, memoryMib: 256 });
afterAll(() => patient.close());
const renderAny = (source: string) => patient.render(text(source), new Map(), { ...settings, denied: [] });

test.each([
  ['{{ file (sprig_repeat 100000 "a") }}', "a path of more than 2048 characters"],
  ['{{ $x := sprig_repeat 2000 "a" }}{{ range loop 5000 }}{{ file (print $x .) }}{{ end }}', "paths and parameters"],
  ['{{ range loop 257 }}{{ writeToFile "a" "" "" "0644" "x" }}{{ end }}', "at most 256 files"],
])("the worker refuses to return the result of %s", async (source, reason) => {
  const pass = await renderAny(source);
  expect(pass.ok ? "rendered" : pass.failure.message).toContain(reason);
});

test("the worker does not return the output of debugging functions", async () => {
  expect(JSON.stringify(await renderAny('{{ spew_dump (sprig_repeat 100000 "a") }}')).length).toBeLessThan(1000);
});

test("a template does not fail because earlier ones have filled the memory of the worker", async () => {
  const small = new TemplateRenderer({ timeMs: 20_000, memoryMib: 96 });
  onTestFinished(() => small.close());
  for (let index = 0; index < 30; index++) {
    const source = `{{ key (sprig_repeat 4000000 "a") }}{{ sprig_fail "end ${index}" }}`;
    const pass = await small.render(text(source), new Map(), settings);
    expect(pass).toMatchObject({ failure: { message: expect.stringContaining(`end ${index}`) } });
  }
});
