import { expect, test } from "vitest";
import { AclPolicy, AuthMethod, AuthMethodConfig, BindingRule, StoredAuthMethod } from "#core/model";
import { empty } from "#core/schema";
import { Store } from "#core/store";
import { checkBindingRule, claimsFault, grantedToken, isAllowedRedirect, mappedClaims, RateWindow } from "./mod.ts";

test.each([
  [{ exp: 941 }, {}, true],
  [{ exp: 940 }, {}, false],
  [{ exp: 940 }, { expirationLeeway: "1s" }, true],
  [{ exp: 1000 }, { clockSkewLeeway: "-1s" }, false],
  [{ exp: 2000, nbf: 1060 }, {}, true],
  [{ exp: 2000, nbf: 1061 }, {}, false],
  [{ exp: 2000, iat: 1061 }, {}, false],
  [{ iat: 791 }, {}, true],
  [{ iat: 790 }, {}, false],
  [{}, {}, false],
  [{ exp: "never" }, {}, false],
  [{ exp: 2000, aud: ["a", "b"] }, { boundAudiences: ["b"] }, true],
  [{ exp: 2000, aud: "abc" }, { boundAudiences: ["b"] }, false],
  [{ exp: 2000 }, { boundIssuer: ["a"] }, false],
])("at second 1000, the claims %j are valid for %j: %s", (claims, config, isValid) => {
  expect(claimsFault(claims, empty(AuthMethodConfig, config), 1_000_000) === undefined).toBe(isValid);
});

test("maps names and JSON pointers, but no inherited members", () => {
  const config = empty(AuthMethodConfig, {
    claimMappings: { "/a~1b/level": "level", "/constructor/name": "inherited", "a/b": "object" },
    listClaimMappings: { group: "groups", missing: "none" },
  });
  expect(mappedClaims({ "a/b": { level: 3 }, group: "ops" }, config)).toEqual({
    value: { level: "3" },
    list: { groups: ["ops"], none: [] },
  });
});

test.each([
  [{ team: "-web" }, ["admin-web"]],
  [{}, false],
  [{ team: "" }, false],
  [{ team: "${value.other}", other: "-web" }, false],
])("a bind name with the claims %j grants %j", (value, policies) => {
  const store = new Store();
  for (const name of ["admin", "admin-web"]) store.policies.put(empty(AclPolicy, { name }));
  store.signIn.putRule(
    empty(BindingRule, { id: "1", authMethod: "ci", bindType: "policy", bindName: "admin${value.team}" }),
  );
  store.signIn.putRule(empty(BindingRule, { id: "2", authMethod: "ci-2", bindType: "management" }));
  const token = grantedToken(store, empty(AuthMethod, { name: "ci" }), { value, list: {} });
  expect(token.ok && token.value.policies).toEqual(policies);
});

test.each([
  ["http://localhost:1/back", true],
  ["http://localhost:4649/back/more", false],
  ["http://localhost:4649@example.test/back", false],
  ["https://ui.test:8443/back", false],
])("the redirect to %s is allowed: %s", (uri, isAllowed) => {
  const config = empty(AuthMethodConfig, {
    allowedRedirectUris: ["http://localhost:4649/back", "https://ui.test/back"],
  });
  expect(isAllowedRedirect(config, uri)).toBe(isAllowed);
});

test("a rate limit affects one key for one period", () => {
  const window = new RateWindow(1, 100);
  expect([window.take("a", 0), window.take("a", 99), window.take("b", 99), window.take("a", 100)]).toEqual([
    true,
    false,
    true,
    true,
  ]);
});

test.each([
  ['value.repository != "value.other"', true],
  ['value.repo != "acme/shop"', false],
  ['"banned" not in list.groups', false],
])("the selector %s grants a token only if it uses mapped claims", (selector, isGranted) => {
  const store = new Store();
  store.signIn.putRule(empty(BindingRule, { id: "1", authMethod: "ci", bindType: "management", selector }));
  const config = empty(AuthMethodConfig, { claimMappings: { repository: "repository" } });
  const claims = { value: { repository: "acme/shop" }, list: {} };
  expect(grantedToken(store, empty(AuthMethod, { name: "ci", config }), claims).ok).toBe(isGranted);
});

test.each([
  ["", undefined],
  ['value["user"] == "list.other" and "ops" in list.groups', undefined],
  ['"guests" not in list.grups', "list.grups"],
  ['value.user == "ada" or not (value.groups == "guests")', "value.groups"],
])("the unmapped claim in the selector %j is %s", (selector, unmapped) => {
  const store = new Store();
  const config = empty(AuthMethodConfig, { claimMappings: { sub: "user" }, listClaimMappings: { teams: "groups" } });
  store.signIn.putMethod(empty(StoredAuthMethod, { name: "ci", config }));
  const result = checkBindingRule(store, empty(BindingRule, { authMethod: "ci", bindType: "management", selector }));
  expect(result?.ok === false ? result.failure.message : undefined).toEqual(
    unmapped && expect.stringContaining(`unknown variable ${unmapped}`),
  );
});
