import { afterAll, beforeAll, expect, test } from "vitest";
import { Federation } from "#test/support";

let federation: Federation;

beforeAll(async () => {
  federation = await Federation.start({ regions: ["eu", "us", "ap"], hasAccessControl: true });
}, 120_000);
afterAll(() => federation.stop());

test("regions that have joined one server know each other", async () => {
  for (const region of federation.regions) expect(await region.call("/v1/regions")).toEqual(["ap", "eu", "us"]);
  await federation.cut("ap");
  await federation.restart("ap");
  expect(await federation.region("ap").call("/v1/regions")).toEqual(["ap", "eu", "us"]);
});
