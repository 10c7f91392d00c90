import { describe, expect, test } from "vitest";
import { orThrow, Prng } from "#core/base";
import { PatternTable } from "./pattern-table.ts";
import { compileRules, Permissions } from "./permissions.ts";
import { parseRules } from "./rules.ts";

const grantsOf = (policies: readonly string[]) => compileRules(policies.flatMap((text) => orThrow(parseRules(text))));
const permissionsOf = (...policies: string[]): Permissions => new Permissions(grantsOf(policies));
const variables = (namespace: string, path: string, capability: string): string =>
  `namespace "${namespace}" { variables { path "${path}" { capabilities = ["${capability}"] } } }`;

describe("rules", () => {
  test("mean the same in HCL and JSON", () => {
    const json = '{"namespace":{"a":{"variables":{"path":{"x/*":{"capabilities":["read"]}}}}}}';
    expect(orThrow(parseRules(json))).toEqual(orThrow(parseRules(variables("a", "x/*", "read"))));
  });

  test("without a label apply only to the namespace default (CVE-2023-3072)", () => {
    const permissions = permissionsOf('namespace { policy = "read" }');
    expect(["default", "policy", ""].filter((name) => permissions.seesNamespace(name))).toEqual(["default"]);
  });

  test.for([
    ['namespace "a" { capabilities = ["read-jobs"] }', 'Did you mean "read-job"?'],
    ['namespace "a" { capabilities = "deny" }', '"capabilities" must be a list of strings'],
    ['namespace "a" { polcy = "deny" }', 'Did you mean "policy"?'],
    ['namespace "a b" { policy = "read" }', "Invalid namespace name"],
    ['node_pool "a" { policy = "scale" }', '"policy" must be one of read, write, deny'],
    ['node { policy = "constructor" }', "Invalid node policy"],
    ["agent {}", "Invalid agent policy"],
    ['host_volume { policy = "read" }', "Missing name"],
    [variables("a", "/x", "read"), "do not begin with a slash"],
  ] as const)("are refused with the line of the mistake: %s", ([text, advice]) => {
    const parsed = parseRules(`\n\n${text}`);
    const hint = parsed.ok ? "" : parsed.failure.hint;
    expect(hint).toContain(advice);
    expect(hint).toMatch(/^rules:3,/);
  });
});

describe("permissions", () => {
  test("come only from the most specific rule", () => {
    const permissions = permissionsOf(
      'namespace "*" { policy = "write" } namespace "prod-*" { policy = "read" }',
      'namespace "prod-web" { capabilities = ["submit-job"] }',
    );
    const names = ["test", "prod-db", "prod-web"];
    expect(names.filter((name) => permissions.inNamespace(name, "submit-job"))).toEqual(["test", "prod-web"]);
    expect(names.filter((name) => permissions.inNamespace(name, "read-job"))).toEqual(["test", "prod-db"]);
  });

  test("are overridden by a denial, whichever policy comes first", () => {
    const allowing = 'namespace "a" { policy = "write" } namespace "*x" { policy = "read" } node { policy = "write" }';
    const denying = 'namespace "a" { policy = "deny" } namespace "x*" { policy = "deny" } node { policy = "deny" }';
    const answers = (of: Permissions) => [
      of.inNamespace("a", "read-job"),
      of.seesNamespace("xx"),
      of.inRegion("node:read"),
    ];
    expect(answers(permissionsOf(allowing))).not.toContain(false);
    expect([...answers(permissionsOf(allowing, denying)), ...answers(permissionsOf(denying, allowing))]).not.toContain(
      true,
    );
  });

  test("to write in a namespace include neither its variables nor alloc-node-exec", () => {
    const permissions = permissionsOf('namespace "a" { policy = "write" }');
    expect(permissions.inNamespace("a", "alloc-exec")).toBe(true);
    expect(permissions.inNamespace("a", "alloc-node-exec")).toBe(false);
    expect(permissions.onVariable("a", "x", "list")).toBe(false);
  });

  test("of a task for its own variables are overridden by a denial (CVE-2023-1296)", () => {
    const implicit = { namespaces: ["a"], paths: ["nomad/jobs/web"] };
    const mayRead = (...policies: string[]): boolean =>
      new Permissions(grantsOf(policies), "", implicit).onVariable("a", "nomad/jobs/web", "read");
    expect(mayRead()).toBe(true);
    expect(mayRead(variables("*", "nomad/*", "deny"))).toBe(false);
    expect(mayRead('namespace "a" { policy = "deny" }')).toBe(false);
  });
});

test("globs match what the equivalent regular expressions match", () => {
  const random = new Prng(1);
  const word = (letters: string): string =>
    Array.from({ length: random.below(7) }, () => letters[random.below(letters.length)]).join("");
  const differences = Array.from({ length: 5000 }, () => [word("ab*"), word("ab")] as const).filter(
    ([glob, name]) =>
      new PatternTable([[glob, ["read"]]]).get(name).has("read") !==
      new RegExp(`^${glob.replaceAll("*", ".*")}$`).test(name),
  );
  expect(differences).toEqual([]);
});
