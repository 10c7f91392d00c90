import { expect, test } from "vitest";
import { defaultPlan, defaultWebhook } from "#core/canary";
import { Destinations } from "./destinations.ts";

const destinations = new Destinations({
  hooks: {
    url: "https://hooks.example/team",
    uses: ["webhook"],
    namespaces: ["shop"],
    secret_headers: { Key: "env:KEY" },
  },
  metrics: { url: "http://prometheus:9090", uses: ["prometheus"] },
});
const plan = { ...defaultPlan, service: "api", from: "v0", to: "v1" };
const hook = (url: string, namespace = "shop") =>
  destinations.allow({ ...plan, webhooks: [{ ...defaultWebhook, url }] }, namespace);

test("a webhook below an allowed URL gets the operator's headers", () => {
  expect(hook("https://hooks.example/team/a?b")).toMatchObject({
    value: { webhooks: [{ secretHeaders: { Key: "env:KEY" } }] },
  });
  expect(hook("https://hooks.example/team/a", "other").ok).toBe(false);
});

test.each([
  "https://hooks.example/teams",
  "https://hooks.example/team/../admin",
  "https://hooks.example/team/%2e%2e/admin",
  "https://hooks.example/team/..%2Fadmin",
  "https://hooks.example/team/..;/admin",
  "https://hooks.example.evil/team",
  "https://hooks.example@evil/team",
  "http://hooks.example/team",
  "http://prometheus:9090/-/quit",
  "file:/etc/passwd",
])("the webhook %s is refused", (url) => expect(hook(url).ok).toBe(false));

test("the address of Prometheus must match exactly", () => {
  const isAllowed = (address: string): boolean => {
    const source = { kind: "prometheus", address, query: "up", above: 0, headers: {}, secretHeaders: {} } as const;
    return destinations.allow({ ...plan, checks: [{ name: "up", failedChecks: 0, source }] }, "any").ok;
  };
  const addresses = ["/", "/federate", "/?", "#"].map((rest) => `http://prometheus:9090${rest}`);
  expect(addresses.map(isAllowed)).toEqual([true, false, false, false]);
});

test("the hint of a refusal has only characters that an HTTP header can carry", () => {
  expect(hook("https://other.example")).toMatchObject({ failure: { hint: expect.stringMatching(/^[ -~]+$/) } });
});
