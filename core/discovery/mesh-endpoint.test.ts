import { expect, test } from "vitest";
import { Allocation, ConsulConnect, ConsulSidecarService, Service } from "#core/model";
import { empty } from "#core/schema";
import { meshEndpointOf } from "./mesh-endpoint.ts";

test("a job cannot give its instances the marks of a progressive deployment", () => {
  const connect = empty(ConsulConnect, { sidecarService: empty(ConsulSidecarService) });
  const meta = { drover_deployment: "of-another-team", drover_trial: "admitted", colour: "red" };
  const from = { allocation: empty(Allocation), resolve: (text: string) => text };
  const own = { address: "", port: 1, tags: [] };
  const endpoint = meshEndpointOf(empty(Service, { name: "api", meta, connect }), own, from);
  expect(Object.keys(endpoint?.meta ?? {})).toEqual(["colour", "drover_job", "drover_job_version", "drover_canary"]);
});
