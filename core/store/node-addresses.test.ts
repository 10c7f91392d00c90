import { expect, test } from "vitest";
import { NodeResources } from "#core/model";
import { empty } from "#core/schema";
import { sampleNode } from "#test/models";
import { nodeAddressesOf } from "./node-addresses.ts";

test("a node's dynamic ports are limited to ports that exist", () => {
  const nodeResources = empty(NodeResources, { minDynamicPort: -5, maxDynamicPort: 80_000 });
  expect(nodeAddressesOf(sampleNode(1, { nodeResources }))).toMatchObject({
    dynamicPortMin: 1,
    dynamicPortMax: 65_535,
  });
});
