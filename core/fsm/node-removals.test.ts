import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { Store } from "#core/store";
import { sampleNode } from "#test/models";
import { persist, restore } from "./snapshot.ts";

test("the removal of a node survives its return and a snapshot, and says nothing about other nodes", () => {
  const store = new Store();
  store.begin(1);
  store.putNode(sampleNode(1));
  store.begin(2);
  store.deleteNode(sampleNode(1).id);
  store.begin(3);
  store.putNode(sampleNode(2));
  store.putNode(sampleNode(1));
  const { nodeRemovals } = orThrow(restore(persist(store)));
  expect([1, 2].map((number) => nodeRemovals.indexOf(sampleNode(number).id))).toEqual([2, 0]);
});

test("the oldest removals are forgotten first", () => {
  const { nodeRemovals } = new Store();
  for (let index = 1; index <= 10_001; index++) nodeRemovals.note(`node-${index}`, index);
  expect([nodeRemovals.indexOf("node-1"), nodeRemovals.indexOf("node-2")]).toEqual([0, 2]);
});
