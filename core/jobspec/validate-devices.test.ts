import { expect, test } from "vitest";
import { type RequestedDevice, Resources } from "#core/model";
import { empty } from "#core/schema";
import { deviceRequest, sampleGroup, sampleTask } from "#test/models";
import { deviceFaults, deviceLimitProblems } from "./validate-devices.ts";

const condition = { lTarget: "${device.memory}", operand: "=", rTarget: "${meta.size}" };

test.each<[RequestedDevice, string]>([
  [deviceRequest("nvidia/"), "device name must be given as"],
  [deviceRequest("gpu", -1), "count must not be negative"],
  [deviceRequest("gpu", 1, { constraints: [condition] }), 'Constraint 1: attribute "${device.memory}" is not'],
  [deviceRequest("gpu", 1, { affinities: [{ ...condition, weight: 1 }] }), 'Affinity 1: value "${meta.size}" is not'],
])("a faulty device block is reported with its field: %#", (device, message) => {
  const faults = deviceFaults(empty(Resources, { devices: [deviceRequest("acme/gpu/a/b"), device] }));
  expect(faults).toEqual([expect.stringContaining("device 2 failed validation")]);
  expect(faults[0]).toContain(message);
});

test("the limit on instances applies to all tasks of a group together", () => {
  const task = sampleTask({ resources: empty(Resources, { devices: [deviceRequest("gpu", 200)] }) });
  expect(deviceLimitProblems(sampleGroup({ tasks: [task] }))).toEqual([]);
  expect(deviceLimitProblems(sampleGroup({ tasks: [task, task] }))).toEqual([expect.stringContaining("400 devices")]);
});

const byId = { lTarget: "${device.ids}", operand: "!=", rTarget: "a", weight: 1 };

test("the conditions of a group's devices are limited in number and length", () => {
  const problems = (count: number, rTarget: string) => {
    const conditions = Array.from({ length: count }, () => ({ ...byId, rTarget }));
    const devices = [deviceRequest("gpu", 1, { constraints: conditions, affinities: conditions })];
    return deviceLimitProblems(sampleGroup({ tasks: [sampleTask({ resources: empty(Resources, { devices }) })] }));
  };
  expect(problems(32, "a")).toEqual([]);
  expect(problems(33, "a")).toEqual([expect.stringContaining("66 constraints and affinities")]);
  expect(problems(1, "a".repeat(8192))).toEqual([expect.stringContaining("at most 16384")]);
});

test("ids cannot be compared as versions", () => {
  const devices = [deviceRequest("gpu", 1, { affinities: [{ ...byId, operand: "version", rTarget: "> 1" }] })];
  expect(deviceFaults(empty(Resources, { devices }))).toEqual([expect.stringContaining("ids are not versions")]);
});
