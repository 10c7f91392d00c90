import { expect, test } from "vitest";
import { certificateQuery, secretQuery } from "../data/query.ts";
import { parseTemplate } from "../dialects/go.ts";
import { render } from "../rendering/render.ts";
import { shownName, withoutSecrets } from "../rendering/redact.ts";
import { host } from "../rendering/testing.ts";
import { worldOf } from "./world.ts";

const data = { consul: { kv: {} }, vault: { kv1: {} }, files: {} };

/** Renders a template with this data, and returns the output or the error message. */
function run(source: string): string {
  const template = parseTemplate(source);
  if (!template.ok) return template.failure.message;
  const address = { name: "lo", cidr: "127.0.0.1/8", flags: ["up"] };
  const pass = render(template.value, worldOf(data, host), { host: { ...host, addresses: [address] } });
  return pass.ok ? (pass.value.output ?? "waits") : pass.failure.message;
}

test.each([
  ['{{ sprig_adler32sum (base64Decode "/w==") }}', "16777472"],
  ['{{ parseJSON "1e999" }}', "json: cannot unmarshal number 1e999 into Go value of type float64"],
  ['{{ parseJSON "[1e308, 1e-999]" }}', "[1e+308 0]"],
])("%s gives the same result as in Go", (source, expected) => {
  expect(run(source)).toContain(expected);
});

test.each([
  ['{{ keyExists "toString" }}', "false"],
  ['{{ file "constructor" }}', "stat constructor: no such file or directory"],
  ['{{ with secret "constructor" }}{{ .Data }}{{ end }}', "no secret exists at constructor"],
  ['{{ parseBool "constructor" }}', 'parseBool: strconv.ParseBool: parsing "constructor": invalid syntax'],
  ['{{ sprig_derivePassword 1 "constructor" "p" "u" "s" }}', "cannot find password template constructor"],
  ['{{ sockaddr "GetAllInterfaces | exclude \\"rfc\\" \\"constructor\\" | join \\"name\\" \\",\\"" }}', "lo"],
])("%s does not find a property of Object.prototype", (source, expected) => {
  expect(run(source)).toContain(expected);
});

test("range loops zero times over a group that byTag or byMeta does not have", () => {
  for (const group of ["byTag", 'byMeta "a"'])
    expect(run(`{{ range index (sprig_list | ${group}) "x" }}some{{ else }}none{{ end }}`)).toBe("none");
});

test("a secret is redacted both in its plain and in its escaped form", () => {
  expect(withoutSecrets('pass"word and pass\\"word', ['pass"word'])).toBe("[redacted] and [redacted]");
});

test("indent checks the output limit by the number of lines, not by the length of the input", () => {
  expect(run('{{ sprig_repeat 100000 "x" | indent 10000 | len }}')).toBe("110000");
  expect(run('{{ indent 2000000000 "" }}')).toContain("too long");
});

test.each(["TOKEN\n", " /TOKEN/ ", "TOKEN?ns=a", "TOKEN@dc"])("the secret %j is removed from a path", (secret) => {
  expect(withoutSecrets("vault.read(a/TOKEN)", [secret])).toBe("vault.read(a/[redacted])");
});

test("Vault writes with different values have different names, and messages show no hash of the values", () => {
  const [first, second] = [secretQuery("p", ["a=1", "a=2"]), secretQuery("p", ["a=2", "a=1"])];
  expect(first.name).not.toBe(second.name);
  expect(first.name).toMatch(/ [0-9a-f]{64}\)$/);
  expect([shownName(first), shownName(certificateQuery("p", ["a=1"]))]).toEqual(["vault.write(p)", "vault.pki(p)"]);
});
