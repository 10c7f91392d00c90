import { expect, test } from "vitest";
import { readAllocation } from "#core/store";
import { deviceRequest, nodeWithDevices, regionBook, sampleGpus, sizedJob } from "#test/models";
import { deviceStatsParts, deviceSummaryParts, nodeDeviceParts, taskDeviceParts } from "./devices.ts";

const node = nodeWithDevices(1, sampleGpus("t4", "a b!", { memory: { Int: 8, Unit: "GiB" } }));
const book = regionBook([node], [sizedJob(1, { devices: [deviceRequest("gpu")] })]);
book.run();
const { alloc } = readAllocation(book.store, book.slots()[0] as number);
const measured = {
  Summary: { IntNumeratorVal: 0, IntDenominatorVal: 8192, Unit: "MiB" },
  Stats: {
    Attributes: { busy: { BoolVal: false } },
    Nested: { fan: { Attributes: { speed: { FloatNumeratorVal: 1.5 } } } },
  },
};
const stats = [null, { Vendor: "acme", Type: "gpu", Name: "t4", InstanceStats: { a: measured } }];

test("a node's devices are shown with their health, holders and attributes", () => {
  expect(nodeDeviceParts(node, [alloc], false).join().split("\n")).toEqual([
    "Devices",
    "Device          Healthy  Alloc ID  Job ID  Task    Message",
    `acme/gpu/t4[a]  true     ${alloc.id.slice(0, 8)}  web     main    <none>`,
    "acme/gpu/t4[b]  false    <none>    <none>  <none>  too hot",
  ]);
  expect(nodeDeviceParts(node, [], true)[1]).toBe(
    "Device Group Attributes\nDevice Group = acme/gpu/t4\nmemory       = 8 GiB",
  );
  expect(nodeDeviceParts(nodeWithDevices(2), [], true)).toEqual([]);
});

test("the measurements of plugins are shown for nodes and tasks", () => {
  expect(deviceSummaryParts(stats)).toEqual(["Device Resource Utilization\nacme/gpu/t4[a]  0 / 8192 MiB"]);
  expect(deviceStatsParts(stats)).toEqual([
    "Device Stats\nDevice    = acme/gpu/t4[a]\nbusy      = false\nfan.speed = 1.5",
  ]);
  expect(taskDeviceParts(alloc.allocatedResources!.tasks!["main"]!, stats)).toEqual([
    "\nDevices:\nDevice          Usage\nacme/gpu/t4[a]  0 / 8192 MiB",
  ]);
});
