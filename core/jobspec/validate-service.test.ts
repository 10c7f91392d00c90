import { expect, test } from "vitest";
import { NetworkResource, Port, Service, ServiceCheck } from "#core/model";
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

test.each(["nomad", "consul"])(
  "the port of a %s service or check is at most 65535, unless it is a label",
  (provider) => {
    const networks = [empty(NetworkResource, { dynamicPorts: [empty(Port, { label: "70000" })] })];
    const refusals = (portLabel: string): boolean[] =>
      [{ portLabel }, { checks: [empty(ServiceCheck, { portLabel })] }]
        .map((known) => [empty(Service, { name: "web", provider, ...known })])
        .flatMap((services) => [{ services }, { tasks: [sampleTask({ services })] }])
        .map((group) => groupServiceProblems(sampleGroup({ networks, ...group })).join())
        .map((text) => text.includes(`port ${portLabel} of service "web" cannot be greater than 65535`));
    expect(refusals("65536")).not.toContain(false);
    expect(["65535", "70000", "${NOMAD_META_port}"].flatMap(refusals)).not.toContain(true);
  },
);

test.each([
  ["none", "http", true],
  ["none", "script", false],
  ["bridge", "http", false],
])("in network mode %s, a check of type %s is refused: %s", (mode, type, isRefused) => {
  const services = [empty(Service, { name: "web", checks: [empty(ServiceCheck, { type, portLabel: "7777" })] })];
  const group = sampleGroup({ networks: [empty(NetworkResource, { mode })], tasks: [sampleTask({ services })] });
  expect(groupServiceProblems(group).join().includes("need a network")).toBe(isRefused);
});
