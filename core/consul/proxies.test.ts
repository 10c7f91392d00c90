import { expect, test } from "vitest";
import { withTrial } from "./proxies.ts";

test("a job cannot give its sidecar the marks of a progressive deployment", () => {
  const Meta = { drover_deployment: "of-another-team", drover_trial: "admitted", colour: "red" };
  const sidecar = { ID: "api", Name: "api", Address: "", Port: 1, Tags: [], Meta, Checks: [] };
  expect(withTrial(sidecar, {}).Meta).toEqual({ colour: "red" });
});
