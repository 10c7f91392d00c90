import { expect, test } from "vitest";
import { Service, TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import { groupServiceProblems } from "./validate-service.ts";

test("a name with many unclosed references is refused without stalling the server", () => {
  const services = [empty(Service, { name: "${".repeat(60_000), provider: "nomad" })];
  const before = process.cpuUsage();
  expect(groupServiceProblems(empty(TaskGroup, { services })).join()).toContain("Service name must be valid");
  expect(process.cpuUsage(before).user).toBeLessThan(1_000_000);
});
