import { expect, test } from "vitest";
import type { EphemeralDisk } from "#core/model";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/support";

const nodes = [1, 2].map((number) => sampleNode(number));

/** Replaces an allocation on the first node by a version that would prefer the second one. Returns the chosen node. */
function nodeAfterUpdate(disk: Partial<EphemeralDisk>, mustLeave = false): string | undefined {
  const ephemeralDisk = { sticky: false, migrate: false, sizeMb: 300, ...disk };
  const taskGroups = (version: string) => [
    sampleGroup({ count: 1, ephemeralDisk, tasks: [sampleTask({ env: { version } })] }),
  ];
  const book = regionBook(nodes.slice(0, 1), [sampleJob({ taskGroups: taskGroups("1") })]);
  book.run();
  book.addNodes(...nodes.slice(1));
  const second = { lTarget: "${node.unique.name}", operand: "=", rTarget: "node-2" };
  const wishes = mustLeave ? { constraints: [second] } : { affinities: [{ ...second, weight: 100 }] };
  book.register(sampleJob({ taskGroups: taskGroups("2"), ...wishes }));
  const [placed] = book.decide().placed.flatMap(({ placements }) => placements);
  return placed && book.store.nodes.at(placed.node)?.name;
}

test("a replacement stays with its ephemeral disk although another node has a better score", () => {
  expect([{}, { sticky: true }, { migrate: true }].map((disk) => nodeAfterUpdate(disk))).toEqual([
    "node-2",
    "node-1",
    "node-1",
  ]);
});

test("a sticky replacement leaves a node that can no longer run it", () => {
  expect(nodeAfterUpdate({ sticky: true }, true)).toBe("node-2");
});
