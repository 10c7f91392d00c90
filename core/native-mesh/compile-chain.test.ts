import { expect, test } from "vitest";
import { regionBook } from "#test/models";

/** Writes entries to an empty region, and returns each one's error message, or the empty string on success. */
function failuresOf(...entries: object[]): string[] {
  const book = regionBook([]);
  return [{ Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } }, ...entries]
    .map((entry) => ({ namespace: "default", json: JSON.stringify(entry), checkIndex: null }))
    .map((payload) => book.apply({ name: "meshEntryPut", payload }).outcome)
    .map((outcome) => (outcome.ok ? "" : outcome.failure.message))
    .slice(1);
}

const numbered = (count: number): string[] => Array.from({ length: count }, (_, at) => `s${at}`);
const TOO_LARGE = 'the discovery chain of "outer" is too large';

test.each([
  [5, ""],
  [1000, TOO_LARGE],
])("%i headers that a splitter passes on to 500 splits count towards the size of the chain", (count, failure) => {
  const splits = numbered(500).map((name) => ({ Weight: 0.2, Service: name, RequestHeaders: { Set: { a: "b" } } }));
  const headers = { Add: Object.fromEntries(numbered(count).map((name) => [name, "v"])) };
  const failures = failuresOf(
    { Kind: "service-splitter", Name: "inner", Splits: splits },
    { Kind: "service-splitter", Name: "outer", Splits: [{ Weight: 100, Service: "inner", RequestHeaders: headers }] },
  );
  expect(failures).toEqual(["", failure]);
});

test("a load balancer that is repeated for each subset counts towards the size of the chain", () => {
  const policies = numbered(10).map(() => ({ Field: "header", FieldValue: "x".repeat(4000) }));
  const failures = failuresOf(
    {
      Kind: "service-resolver",
      Name: "outer",
      Subsets: Object.fromEntries(numbered(500).map((name) => [name, { OnlyPassing: true }])),
      LoadBalancer: { Policy: "maglev", HashPolicies: policies },
    },
    {
      Kind: "service-splitter",
      Name: "outer",
      Splits: numbered(500).map((name) => ({ Weight: 0.2, ServiceSubset: name })),
    },
  );
  expect(failures).toEqual(["", TOO_LARGE]);
});
