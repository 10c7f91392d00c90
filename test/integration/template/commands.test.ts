import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, expect, test } from "vitest";

const folder = mkdtempSync(join(tmpdir(), "drover-template-cli-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/**
 * Runs the built command in a folder with these files. Returns what it prints, followed by its exit code if that is not
 * 0.
 */
function drover(args: readonly string[], files: Readonly<Record<string, string>>, env = {}): string {
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  const done = spawnSync(process.execPath, [resolve("bin/drover"), "template", ...args], {
    cwd: folder,
    env: { PATH: process.env["PATH"], ...env },
    encoding: "utf8",
  });
  return `${done.stdout}${done.stderr}${done.status === 0 ? "" : `exit ${done.status}\n`}`;
}

const data = JSON.stringify({
  consul: {
    kv: { "app/name": "shop" },
    nodes: [{ node: "n", address: "10.0.0.1", services: [{ name: "web", port: 80 }] }],
  },
  nomad: { variables: [{ path: "nomad/jobs/web", items: { user: "u" } }] },
});

test("check reports every mistake in a file in one run", () => {
  const source = [
    '{{ key "a" | toUper }} {{ $vv }}',
    '{{ range $i, $v := service "web" }}{{ $vw }}{{ end }}',
    '{{ template "footr" }}{{ define "footer" }}{{ toLower "A" "B" }}{{ end }}',
    '{{ "open }}',
    "{{ if true }}",
    "",
  ].join("\n");
  expect(
    drover(["check", "bad.tpl"], { "bad.tpl": source }),
  ).toBe(`Error: bad.tpl: parse: template: :1: function "toUper" not defined

  on bad.tpl line 1, column 14:
  1 | {{ key "a" | toUper }} {{ $vv }}
    |              ^^^^^^

hint: expected the name of a function; did you mean toUpper?

Error: bad.tpl: parse: template: :1: undefined variable "$vv"

  on bad.tpl line 1, column 27:
  1 | {{ key "a" | toUper }} {{ $vv }}
    |                           ^^^

hint: expected the name of a variable

Error: bad.tpl: parse: template: :2: undefined variable "$vw"

  on bad.tpl line 2, column 39:
  2 | {{ range $i, $v := service "web" }}{{ $vw }}{{ end }}
    |                                       ^^^

hint: expected the name of a variable; did you mean $v?

Error: bad.tpl: execute: template: :3:12: executing "" at <{{template "footr"}}>: template "footr" not defined

  on bad.tpl line 3, column 13:
  3 | {{ template "footr" }}{{ define "footer" }}{{ toLower "A" "B" }}{{ end }}
    |             ^^^^^^^

hint: did you mean footer?

Error: bad.tpl: execute: template: :3:46: executing "footer" at <toLower>: wrong number of args for toLower: want 1 got 2

  on bad.tpl line 3, column 47:
  3 | {{ template "footr" }}{{ define "footer" }}{{ toLower "A" "B" }}{{ end }}
    |                                               ^^^^^^^

hint: expected toLower string

Error: bad.tpl: parse: template: :4: unterminated quoted string

  on bad.tpl line 4, column 4:
  4 | {{ "open }}
    |    ^

Error: bad.tpl: parse: template: :6: unexpected EOF

  on bad.tpl line 5, column 4:
  5 | {{ if true }}
    |    ^^

hint: the {{if}} of line 5 has no {{end}}
exit 1
`);
});

test("check also reads Handlebars, and says so if a template has no mistakes", () => {
  const files = { "a.hbs": '{{#each (servce "web")}}{{Name}}{{/each}}', "b.tpl": "{{ range loop 3 }}x{{ end }}" };
  expect(drover(["check", "a.hbs"], files)).toBe(`Error: a.hbs: parse: template: :1: function "servce" not defined

  on a.hbs line 1, column 10:
  1 | {{#each (servce "web")}}{{Name}}{{/each}}
    |          ^^^^^^

hint: expected the name of a helper; did you mean service?
exit 1
`);
  expect(drover(["check", "b.tpl"], files)).toBe("The template is well-formed\n");
});

test("check and render have options for other delimiters", () => {
  const files = { "in.tpl": "[[ add 1 2 ]] {{ not ours }}\n" };
  const delimiters = ["-left-delimiter", "[[", "-right-delimiter", "]]"];
  expect(drover(["check", ...delimiters, "in.tpl"], files)).toBe("The template is well-formed\n");
  expect(drover(["render", ...delimiters, "in.tpl"], files)).toBe("3 {{ not ours }}\n");
});

test("`template functions` lists the available functions", () => {
  expect(drover(["functions", "safeTree"], {})).toBe(
    "safeTree string  like tree, but the template waits until there is at least one key\n",
  );
  expect(drover(["functions", "-t", "{{range .}}{{.Name}} {{.Kind}}{{end}}", "safeTree"], {})).toBe("safeTree data\n");
  expect(drover(["functions", "nope"], {})).toBe("no function has nope in its name\nexit 1\n");
});

test("render reads a data file", () => {
  const source = '{{ key "app/name" }}{{ range service "web" }} {{ .Address }}:{{ .Port }}{{ end }} {{ env "WHO" }}\n';
  const files = { "in.tpl": source, "data.json": data };
  expect(drover(["render", "-data", "data.json", "in.tpl"], files)).toBe("shop 10.0.0.1:80 \n");
  expect(drover(["render", "-data=data.json", "-env", "in.tpl"], files, { WHO: "me" })).toBe("shop 10.0.0.1:80 me\n");
  expect(drover(["render", "-data=data.json", "-deps", "in.tpl"], files)).toBe(
    "kv.block(app/name)\nhealth.service(web|passing)\n",
  );
});

test("render accepts variables in addition to the data file, and shows how an environment file will be read", () => {
  const source = '{{ with nomadVar "nomad/jobs/web" }}U={{ .user }}\nP="{{ .password }}" # secret{{ end }}\n';
  const files = { "in.tpl": source, "data.json": data };
  const args = ["-data", "data.json", "-vars", "nomad/jobs/web:password=a b", "-env-file"];
  expect(drover(["render", ...args, "in.tpl"], files)).toBe('U="u"\nP="a b"\n');
});

test("render says where a value is missing, and suggests the nearest name", () => {
  expect(
    drover(["render", "-data", "data.json", "in.tpl"], { "in.tpl": 'name: {{ key "app/nme" }}\n', "data.json": data }),
  ).toBe(`Error: Missing: kv.block(app/nme)

  on in.tpl line 1, column 10:
  1 | name: {{ key "app/nme" }}
    |          ^^^

hint: the data has no app/nme; did you mean app/name?
exit 1
`);
});

test("render shows the location of an execution error, and suggests the nearest name", () => {
  expect(
    drover(["render", "-data", "data.json", "in.tpl"], {
      "in.tpl": 'é {{ range service "web" }}{{ .Adress }}{{ end }}\n',
      "data.json": data,
    }),
  ).toBe(`Error: in.tpl: execute: template: :1:31: executing "" at <.Adress>: can't evaluate field Adress in type *dependency.HealthService

  on in.tpl line 1, column 31:
  1 | é {{ range service "web" }}{{ .Adress }}{{ end }}
    |                               ^^^^^^^

hint: did you mean Address?
exit 1
`);
});

function jobWith(block: string): string {
  return `job "j" {\n task "t" {\n driver = "raw_exec"\n template {\n destination = "local/out"\n${block}\n}\n}\n}\n`;
}

function jobCommand(verb: string, block: string, program = resolve("bin/drover")): string {
  writeFileSync(join(folder, "job.hcl"), jobWith(block));
  const env = { PATH: process.env["PATH"], NOMAD_ADDR: "http://127.0.0.1:1" };
  const args = [program, "job", ...verb.split(" "), "job.hcl"];
  const done = spawnSync(process.execPath, args, { cwd: folder, env, encoding: "utf8" });
  return `${done.stderr}exit ${done.status}`;
}

test.each(["validate", "plan", "run"])("job %s refuses an inline template that cannot be parsed", (verb) => {
  expect(jobCommand(verb, 'data = "{{ range servce 1 }}{{ end }}"')).toMatch(
    /task "t".*on local\/out line 1, column 10.*did you mean service\?\nexit (1|255)$/s,
  );
});

test("the inline template check supports delimiters and Handlebars, and only warns about wrong arguments", () => {
  const delimiters = 'left_delimiter = "[["\nright_delimiter = "]]"';
  expect(jobCommand("run -output", `data = "{{ nope }}[[ 1 ]]"\n${delimiters}`)).toBe("exit 0");
  expect(jobCommand("run -output", 'data = "{{! a }}{{#if 1}}x{{/if}}"')).toBe("exit 0");
  expect(jobCommand("run -output", 'data = "{{ if false }}{{ toLower }}{{ end }}"')).toMatch(/Warning: .*exit 0$/s);
});

test("inline templates are not checked if the program is invoked as `nomad`", () => {
  symlinkSync(resolve("bin/drover"), join(folder, "nomad"));
  expect(jobCommand("run -output", 'data = "{{ nope }}"', join(folder, "nomad"))).toBe("exit 0");
});

test("check points to job validate if it is given a job file", () => {
  expect(drover(["check", "job.hcl"], { "job.hcl": jobWith('data = "{{ key \\"a\\" }}"') })).toMatch(
    /is a job file.*drover job validate job.hcl.*exit 1/s,
  );
});
