import { expect, test } from "vitest";
import { err, type Logger } from "#core/base";
import type { NodeDeviceResource } from "#core/model";
import { sampleGpus, sampleNode } from "#test/models";
import { type DeviceSource, NodeDevices } from "./mod.ts";

function sourceOf(...groups: readonly NodeDeviceResource[]): DeviceSource {
  return { groups, stats: [], onChange: () => undefined, reserve: () => Promise.resolve(err("io", "not needed")) };
}

test("a node whose plugins together report too many devices offers the first ones, and warns once", () => {
  const warnings: string[] = [];
  const logger: Logger = { log: (_, message) => void warnings.push(message), child: () => logger };
  const ids = Array.from({ length: 600 }, (_, at) => at).join(" ");
  const devices = new NodeDevices([sourceOf(sampleGpus("first", ids)), sourceOf(sampleGpus("second", ids))], logger);
  devices.describe(sampleNode(1));
  expect(devices.describe(sampleNode(1)).nodeResources?.devices?.map(({ name }) => name)).toEqual(["first"]);
  expect(warnings).toEqual(["the device acme/gpu/second and those after it are not offered to jobs"]);
});
