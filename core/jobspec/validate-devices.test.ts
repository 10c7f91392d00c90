import { expect, test } from "vitest";
import { type RequestedDevice, Resources } from "#core/model";
import { empty } from "#core/schema";
import { deviceRequest, sampleGroup, sampleTask } from "#test/support";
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
