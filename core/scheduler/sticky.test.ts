import { expect, test } from "vitest";
import { type EphemeralDisk, Resources, type TaskGroup, VolumeRequest } from "#core/model";
import { empty } from "#core/schema";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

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
  const rules = mustLeave ? { constraints: [second] } : { affinities: [{ ...second, weight: 100 }] };
  book.register(sampleJob({ taskGroups: taskGroups("2"), ...rules }));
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

test.each<[string, Partial<TaskGroup>]>([
  ["host volume", { volumes: { data: empty(VolumeRequest, { name: "data", type: "host", source: "data" }) } }],
  ["constraint", { constraints: [{ lTarget: "${node.unique.name}", operand: "=", rTarget: "node-1" }] }],
  ["sticky disk", { ephemeralDisk: { sticky: true, migrate: false, sizeMb: 300 } }],
])("an update does not give the room of a group with a %s to another group", (_, ties) => {
  const resources = empty(Resources, { cpu: 50, memoryMb: 5000 });
  const group = (name: string, version: string, known: Partial<TaskGroup>) =>
    sampleGroup({ name, count: 1, tasks: [sampleTask({ resources, env: { version } })], ...known });
  const hostVolumes = { data: { name: "data", path: "/srv", readOnly: false, id: "" } };
  const book = regionBook([sampleNode(1, { hostVolumes })], [sampleJob({ taskGroups: [group("db", "1", ties)] })]);
  book.run();
  book.addNodes(sampleNode(2));
  const affinities = [{ lTarget: "${node.unique.name}", operand: "=", rTarget: "node-1", weight: 100 }];
  book.register(sampleJob({ taskGroups: [group("app", "2", { affinities }), group("db", "2", ties)] }));
  const places = book
    .decide()
    .placed.flatMap((each) => each.placements.map(({ node }) => [each.group.name, book.store.nodes.at(node)?.name]));
  expect(Object.fromEntries(places)).toEqual({ db: "node-1", app: "node-2" });
});
