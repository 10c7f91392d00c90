import { expect, test } from "vitest";
import { Service, ServiceCheck } from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleTask } from "#test/models";
import { groupServiceProblems } from "./validate-service.ts";

function problems(serviceCount: number, checkCount: number): string {
  const checks = Array.from({ length: checkCount }, () => empty(ServiceCheck));
  const services = Array.from({ length: serviceCount }, (_, index) =>
    empty(Service, { name: `web-${index}`, provider: "consul", checks }),
  );
  return groupServiceProblems(sampleGroup({ tasks: [sampleTask({ services })] })).join("\n");
}

test("a group may have 100 services and 200 checks in Consul", () => {
  expect(problems(100, 2)).toBe("");
  expect(problems(101, 0)).toContain("at most 100 services in Consul, and this one has 101");
  expect(problems(3, 67)).toContain("at most 200 checks in Consul, and this one has 201");
});
