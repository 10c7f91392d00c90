import { expect, test } from "vitest";
import { inertKeys, mergeFiles, readConfigFile } from "#core/config";
import { parseBytes } from "#core/values";
import { renderDiagnostic } from "#core/hcl";

const read = (text: string, file = "agent.hcl") => readConfigFile(text, file);
const settings = (...texts: string[]) => mergeFiles(texts.map((text) => read(text)));

test("later files add to earlier ones and override them", () => {
  const first = 'region = "eu"\nclient {\n  enabled = true\n  meta { rack = "r1" }\n  servers = ["a"]\n}\n';
  const second = 'region = "us"\nclient {\n  meta = { "zone" = "z1" }\n  servers = ["b"]\n}\n';
  expect(settings(first, second)).toEqual({
    region: "us",
    client: { enabled: true, meta: { rack: "r1", zone: "z1" }, servers: ["a", "b"] },
  });
});

test("plugins and their settings may have any name", () => {
  const text = (value: number): string =>
    ["__proto__", "constructor"].map((name) => `plugin "${name}" {\n  config { ${name} = ${value} }\n}\n`).join("");
  expect(JSON.stringify(settings(text(1), text(2)).plugin)).toBe(
    '{"__proto__":{"config":{"__proto__":2}},"constructor":{"config":{"constructor":2}}}',
  );
});

test("durations, numbers and booleans may be written as strings", () => {
  const text =
    'client {\n  max_kill_timeout = "45s"\n  gc_max_allocs = "7"\n  enabled = "true"\n  gc_disk_usage_threshold = 80.5\n}\n';
  expect(settings(text).client).toEqual({
    max_kill_timeout: 45_000,
    gc_max_allocs: 7,
    enabled: true,
    gc_disk_usage_threshold: 80.5,
  });
});

test("a map may be written as a block with quoted names", () => {
  expect(settings('http_api_response_headers {\n  "X-Served-By" = "conformance"\n}\n')).toEqual({
    http_api_response_headers: { "X-Served-By": "conformance" },
  });
});

test("JSON and HCL give the same settings", () => {
  const json =
    '{"client": {"enabled": true, "options": {"driver.raw_exec.enable": "1"}}, "plugin": {"raw_exec": {"config": {"enabled": true}}}}';
  const hcl =
    'client {\n  enabled = true\n  options = { "driver.raw_exec.enable" = "1" }\n}\nplugin "raw_exec" {\n  config { enabled = true }\n}\n';
  expect(settings(json)).toEqual(settings(hcl));
});

test("an unknown key is reported with its file, its line and the nearest known name", () => {
  const { diagnostics } = read("client {\n  enabled = true\n  cpu_total_compte = 5\n}\n");
  expect(diagnostics).toHaveLength(1);
  expect(renderDiagnostic(diagnostics[0]!)).toContain("on agent.hcl line 3, column 3:");
  expect(diagnostics[0]?.suggestion).toBe("cpu_total_compute");
});

test("a value of the wrong type is reported with the name of the key", () => {
  const { diagnostics } = read('ports {\n  http = "many"\n}\nleave_on_interrupt = 7\n');
  expect(diagnostics.map(({ detail, range }) => `${range?.start.line}: ${detail}`)).toEqual([
    "2: ports.http must be a whole number.",
    "4: leave_on_interrupt must be true or false.",
  ]);
});

test("five mistakes in a file are five diagnostics", () => {
  const text = 'regoin = 1\nclient {\n  enabeld = true\n  meta = 5\n  gc_interval = "soon"\n}\nports { htpp = 1 }\n';
  expect(read(text).diagnostics).toHaveLength(5);
});

test("a known key without an effect is reported with its line", () => {
  const file = read('region = "eu"\ntelemetry {\n  circonus_api_app = "a"\n}\n');
  expect(file.diagnostics).toEqual([]);
  expect(inertKeys(file.keys)).toEqual(["agent.hcl:3: telemetry.circonus_api_app has no effect in this version"]);
});

test("the config of a plugin keeps repeated blocks apart", () => {
  const text = 'plugin "usb" {\n config {\n a = 1\n allow { id = 1 }\n allow { id = 2 }\n gc { on = true }\n }\n}\n';
  const config = { a: 1, allow: [{ id: 1 }, { id: 2 }], gc: { on: true } };
  expect(read(text).tree).toEqual({ plugin: { usb: { config } } });
});

test("sizes may have a unit", () => {
  expect([
    parseBytes("1k"),
    parseBytes("1M"),
    parseBytes("2 MiB"),
    parseBytes("lots"),
    parseBytes("5constructor"),
  ]).toEqual([1000, 1_000_000, 2_097_152, undefined, undefined]);
});

test.each(["options =", "options"])("fingerprinter lists in `%s { … }` are reported as having no effect", (start) => {
  const { keys } = read(`client {\n  ${start} {\n "fingerprint.denylist" = "cpu"\n "driver.denylist" = "java"\n}\n}\n`);
  expect(inertKeys(keys)).toEqual([
    'agent.hcl:2: client.options["fingerprint.denylist"] has no effect in this version',
  ]);
});
