import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { Store } from "#core/store";
import { sampleNode } from "#test/support";
import { persist, restore } from "./snapshot.ts";

test("the index of the latest node removal survives later changes and a snapshot", () => {
  const store = new Store();
  store.begin(1);
  store.putNode(sampleNode(1));
  store.begin(2);
  store.deleteNode(sampleNode(1).id);
  store.begin(3);
  store.putNode(sampleNode(2));
  expect(orThrow(restore(persist(store))).tableIndex("node_removals")).toBe(2);
});
