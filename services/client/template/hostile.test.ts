import { afterAll, describe, expect, test } from "vitest";
import type { Result } from "#core/base";
import type { Answer, Dialect, Pass } from "#core/template";
import { rendererLimits, TemplateRenderer } from "#client/template";
import { settings, text } from "./testing.ts";

/** Extra time for starting the next worker and for a busy machine. */
const SLACK_MS = 10_000;
const renderer = new TemplateRenderer();
afterAll(() => renderer.close());

const doubling = '{{ $x := "0123456789" }}{{ range loop 60 }}{{ $x = print $x $x }}{{ end }}{{ $x }}';
/** A dictionary that contains itself. */
const circle = '{{ $d := sprig_dict }}{{ $_ := sprig_set $d "me" $d }}';
const long = (count: number): string => "a".repeat(count);
/** A small YAML document that expands to a huge one: each line contains nine copies of the line before it. */
const expanding = Array.from({ length: 12 }, (_, at) =>
  at === 0 ? "a0: &a0 [x,x,x,x,x,x,x,x,x]" : `a${at}: &a${at} [${`*a${at - 1},`.repeat(9)}]`,
).join("\n");

/**
 * Templates that try to use as much time or memory as possible. Each must end with an error in time, without harming
 * the node.
 */
const go: Readonly<Record<string, string>> = {
  "an endless loop": "{{ range loop 9000000000000 }}{{ end }}",
  "loops in loops": `${"{{ range loop 1000 }}".repeat(8)}x${"{{ end }}".repeat(8)}`,
  "a loop over a large int": "{{ range 9223372036854775807 }}{{ end }}",
  recursion: '{{ define "a" }}{{ template "a" . }}{{ end }}{{ template "a" . }}',
  "recursion that branches": '{{ define "a" }}{{ template "a" }}{{ template "a" }}{{ end }}{{ template "a" }}',
  "recursion by executeTemplate": '{{ define "a" }}{{ executeTemplate "a" }}{{ end }}{{ executeTemplate "a" }}',
  "a string that doubles": doubling,
  "a list that doubles":
    "{{ $x := sprig_list 1 }}{{ range loop 60 }}{{ $x = sprig_concat $x $x }}{{ end }}{{ len $x }}",
  "a repeated string": '{{ sprig_repeat 2000000000 "abc" }}',
  "many repeated strings": '{{ range loop 100000 }}{{ sprig_repeat 1000000 "abc" }}{{ end }}',
  "a long list": "{{ len (sprig_until 2000000000) }}",
  "a list that never ends": "{{ sprig_untilStep 0 10 0 | len }}{{ sprig_seq 0 1 1000000000 }}",
  "a number padded to a huge width": '{{ printf "%2000000000d" 1 }}',
  "a number with too many decimals": '{{ printf "%.2000000000f" 1.5 }}',
  "many numbers with a large width from an argument": '{{ range loop 100000 }}{{ printf "%*d" 999999 1 }}{{ end }}',
  "a deep indent": '{{ indent 2000000000 "x" }}',
  "a wrapped string": `{{ sprig_repeat 1000000 "a b " | sprig_wrap 1 | sprig_nindent 100000 | len }}`,
  "a dictionary that contains itself as JSON": `${circle}{{ toJSON $d }}`,
  "a dictionary that contains itself as indented JSON": `${circle}{{ toUnescapedJSONPretty $d }}`,
  "a dictionary that contains itself as YAML": `${circle}{{ toYAML $d }}`,
  "a dictionary that contains itself as TOML": `${circle}{{ toTOML $d }}`,
  "a comparison of dictionaries that contain themselves": `${circle}{{ $e := sprig_dict }}{{ $_ := sprig_set $e "me" $e }}{{ sprig_deepEqual $d $e }}{{ sprig_deepCopy $d }}`,
  "a merge of a dictionary that contains itself": `${circle}{{ range loop 1000000 }}{{ mergeMap $d $d }}{{ sprig_mergeOverwrite $d $d }}{{ end }}`,
  "YAML aliases that multiply": `{{ parseYAML \`${expanding}\` | toJSON | len }}`,
  "a deep document": `{{ $x := sprig_repeat 100000 "[" }}{{ parseJSON $x }}`,
  "a deep YAML document": `{{ $x := sprig_repeat 100000 "[" }}{{ parseYAML $x }}`,
  "many slow hashes": '{{ range loop 1000 }}{{ sprig_bcrypt "x" }}{{ end }}',
  "many private keys": '{{ range loop 1000 }}{{ sprig_genPrivateKey "rsa" }}{{ end }}',
  "many derived passwords": '{{ range loop 100 }}{{ sprig_derivePassword 1 "long" "p" "u" "s" }}{{ end }}',
  "a regular expression that expands to a huge one": '{{ regexMatch "((((a{1000}){1000}){1000}){1000})" "a" }}',
  "parentheses in parentheses": `{{ ${"(".repeat(100_000)}1${")".repeat(100_000)} }}`,
  "actions in actions": `${"{{ if true }}".repeat(20_000)}${"{{ end }}".repeat(20_000)}`,
  "a source that is too long": `{{ 1 }}${long(2_000_000)}`,
  "an unterminated string": `{{ "${long(500_000)}`,
  "an unterminated comment": `{{/* ${"/*".repeat(400_000)}`,
  "mistakes on every line": "{{ nope }}\n".repeat(80_000),
  "an address expression of many parts": `{{ sockaddr "${"GetAllInterfaces | ".repeat(1000)} nope" }}`,
  "a scratch map that grows without end":
    '{{ range $i := loop 100000000 }}{{ scratch.MapSet "m" (print $i) $i }}{{ end }}',
  "millions of different keys": "{{ range $i := loop 10000000 }}{{ key (print $i) }}{{ end }}",
  "a command that does not end": '{{ plugin "sleep" "100" }}',
};

const handlebars: Readonly<Record<string, string>> = {
  "an endless loop": "{{#each (loop 2000000000)}}x{{/each}}",
  "loops in loops": `${"{{#each (loop 1000)}}".repeat(6)}x${"{{/each}}".repeat(6)}`,
  "a partial that calls itself": '{{#*inline "a"}}{{> a}}{{> a}}{{/inline}}{{> a}}',
  "a long list": "{{len (sprig_until 1000000000)}}",
  "a repeated string": '{{sprig_repeat 2000000000 "abc"}}',
  "the constructor": "{{#with (sprig_dict)}}{{constructor.constructor}}{{/with}}",
  "the prototype":
    '{{lookup (sprig_list 1) "__proto__"}}{{#with (lookup (sprig_list 1) "__proto__")}}{{push}}{{/with}}{{nope}}',
  "a source that is too long": `{{1}}${long(20_000)}`,
  "blocks in blocks": "{{#if 1}}".repeat(1500),
};

async function timed(source: string, dialect: Dialect): Promise<{ readonly pass: Result<Pass>; readonly ms: number }> {
  const before = performance.now();
  const answers = new Map<string, Answer>();
  const pass = await renderer.render(text(source, dialect), answers, settings);
  return { pass, ms: performance.now() - before };
}

describe.each([
  ["go", go],
  ["handlebars", handlebars],
] as const)("a hostile template in the dialect %s", (dialect, sources) => {
  test.each(Object.entries(sources))("%s ends with an error in time", async (_, source) => {
    const { pass, ms } = await timed(source, dialect);
    expect(pass.ok ? `rendered ${pass.value.output?.length}` : pass.failure.code).not.toMatch(/^rendered|internal/);
    if (!pass.ok) expect(pass.failure.message.length).toBeLessThan(3000);
    expect(ms).toBeLessThan(rendererLimits.timeMs + SLACK_MS);
  });
});

describe("the renderer, after hostile templates", () => {
  test("still renders other templates", async () => {
    const { pass } = await timed("{{ add 1 2 }}", "go");
    expect(pass).toMatchObject({ ok: true, value: { output: "3" } });
  });
});
