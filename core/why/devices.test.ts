import { expect, test } from "vitest";
import type { Job, RequestedDevice } from "#core/model";
import { withoutPauses } from "#core/scheduler";
import { explainJob } from "#core/why";
import { deviceRequest, nodeWithDevices, regionBook, sampleGpus, sizedJob } from "#test/models";

/** Explains a job on a node with three GPUs, of which one is unhealthy and one is held by the job `holder`. */
function obstacles(count: number, ...devices: RequestedDevice[]): string[] {
  const node = nodeWithDevices(1, sampleGpus("t4", "a b c!", { memory: { Int: 8, Unit: "GiB" } }));
  const holder = sizedJob(1, { devices: [deviceRequest("gpu")] }, { id: "holder" });
  const book = regionBook([node], [holder, sizedJob(count, { devices })]);
  book.run({ jobId: "holder" });
  const scope = { group: undefined, node: undefined };
  const { groups } = withoutPauses(explainJob(book.store, book.store.job("default", "web") as Job, scope, 0));
  const found = groups?.[0]?.nodes?.[0]?.obstacles ?? [];
  return found.flatMap(({ message, remedy }) => [message.replace(/holder\/\w{8}/, "holder/ID"), remedy]);
}

test("a missing device is explained", () => {
  expect(obstacles(1, deviceRequest("fpga"))).toEqual([
    "the node has no device fpga",
    expect.stringContaining("plugin_dir"),
  ]);
  const constraints = [{ lTarget: "${device.attr.memory}", operand: ">=", rTarget: "16 GiB" }];
  expect(obstacles(1, deviceRequest("gpu", 1, { constraints }))[0]).toBe(
    'device constraint ${device.attr.memory} >= 16 GiB: acme/gpu/t4 has "8 GiB"',
  );
  const tooFew = "needs 4 of device gpu, but the node has only 3 of one model";
  expect(obstacles(1, deviceRequest("gpu", 4))[0]).toBe(tooFew);
  expect(obstacles(1, deviceRequest("gpu", 2), deviceRequest("gpu", 2))[0]).toBe(tooFew);
});

test("an exhausted device is explained with its holders and its health", () => {
  expect(obstacles(2, deviceRequest("gpu"))).toEqual([
    "too few instances of device gpu are free: 1 held by holder/ID; 1 about to be given to this job; 1 unhealthy (c: too hot)",
    "free after job holder stops",
  ]);
});
