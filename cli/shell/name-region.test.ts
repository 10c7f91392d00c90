import { expect, test } from "vitest";
import { nameRegion } from "./name-region.ts";

test.each([
  [
    "`drover job status web` or `drover node status`",
    "`drover job status -region us web` or `drover node status -region us`",
  ],
  ["`drover job periodic force -namespace shop web`", "`drover job periodic force -region us -namespace shop web`"],
  ["`drover job status -region eu web`", "`drover job status -region eu web`"],
  ["`drover job status -all-regions`", "`drover job status -all-regions`"],
  ["`drover job init` and the job status", "`drover job init` and the job status"],
])("advice for the region us: %s", (advice, expected) => {
  expect(nameRegion(advice, "us")).toBe(expected);
  expect([nameRegion(advice, ""), nameRegion(advice, "*")]).toEqual([advice, advice]);
});
