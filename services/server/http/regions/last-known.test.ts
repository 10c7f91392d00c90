import { expect, test } from "vitest";
import { uncheckedCaller } from "#core/acl";
import { Store } from "#core/store";
import { ManualTime } from "#test/clients";
import type { HttpPorts } from "../ports.ts";
import type { ApiRequest } from "../request.ts";
import { LastKnown } from "./last-known.ts";
import { withoutData } from "./survey.ts";

function start() {
  const [clock, store] = [new ManualTime(), new Store()];
  const overviews = { get: (region: string) => (region === "independent" ? undefined : {}) };
  const known = new LastKnown({
    region: "eu",
    clock,
    overviews,
    state: { store: () => store },
  } as unknown as HttpPorts);
  const questionOf = (url: string, more: Partial<ApiRequest> = {}, region = "us") => {
    const request = { endpoint: "allocations.list", caller: uncheckedCaller, body: "", ...more } as ApiRequest;
    return { region, url, nextToken: "", request };
  };
  const partOf = (json: string) => ({ ...withoutData("us", "current"), chunks: [Buffer.from(json)] });
  return { clock, known, questionOf, partOf };
}

test("an answer is recalled with its age, only for the same token and if all its namespaces are visible", async () => {
  const { clock, known, questionOf, partOf } = start();
  const part = partOf('[{"Namespace":"shop"},{"Namespace":"bank"}]');
  for (const region of ["us", "independent"]) known.remember(questionOf("/a", {}, region), part);
  await clock.pass(5000);
  expect(await known.recall(questionOf("/a", { sees: () => true }))).toEqual({ ...part, ageNs: 5e9 });
  for (const question of [
    questionOf("/a", { sees: (namespace) => namespace === "shop" }),
    questionOf("/a", { caller: { ...uncheckedCaller, accessorId: "other" } }),
    questionOf("/a", { body: "{}" }),
    questionOf("/a", {}, "independent"),
  ])
    expect(await known.recall(question)).toBeUndefined();
  known.remember(questionOf("/a"), undefined);
  expect(await known.recall(questionOf("/a"))).toBeUndefined();
});

test("the least recently used answers are evicted first, and a long answer is not kept", async () => {
  const { known, questionOf, partOf } = start();
  for (let count = 0; count < 40; count++) {
    known.remember(questionOf(`/${count}`), partOf("x".repeat(1_000_000)));
    await known.recall(questionOf("/0"));
  }
  known.remember(questionOf("/38"), partOf("x".repeat(2_000_000)));
  const found = await Promise.all([0, 1, 38, 39].map((count) => known.recall(questionOf(`/${count}`))));
  expect(found.map(Boolean)).toEqual([true, false, false, true]);
});
