import { expect, test } from "vitest";
import { sampleNode } from "#test/support";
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
