import { expect, test } from "vitest";
import { nodeWithDevices, sampleGpus, sampleNode } from "#test/models";
import { admitNode } from "./admission.ts";

test.each(["name", "datacenter", "nodeClass", "nodePool"] as const)(
  "a node with a very long %s is refused, because evaluations contain this value",
  (field) => {
    expect(admitNode({ ...sampleNode(1), [field]: "x".repeat(512) })).toEqual({ ok: true, value: undefined });
    expect(admitNode({ ...sampleNode(1), [field]: "x".repeat(513) })).toMatchObject({
      ok: false,
      failure: { code: "bad_request", message: expect.stringMatching(/must have (at most|1 to) 512 characters/) },
    });
  },
);

test.each([
  [64, 16, true],
  [65, 1, false],
  [1, 1025, false],
])("a node with %i models of %i instances each is admitted: %s", (models, instances, isAdmitted) => {
  const ids = Array.from({ length: instances }, (_, at) => at).join(" ");
  const devices = Array.from({ length: models }, (_, at) => sampleGpus(`t${at}`, ids));
  expect(admitNode(nodeWithDevices(1, ...devices)).ok).toBe(isAdmitted);
});
