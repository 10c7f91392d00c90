import { expect, test } from "vitest";
import {
  DriverInfo,
  NetworkResource,
  type Node,
  NodeNetworkAddress,
  NodeNetworkResource,
  NodeReservedResources,
  NodeResources,
} from "#core/model";
import { empty } from "#core/schema";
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

const long = "1".repeat(65);
const cpu = { cpuShares: 4000, totalCpuCores: 2, reservableCpuCores: [0, 1] };
const withAddresses = (all: string[]) => ({
  nodeNetworks: [
    empty(NodeNetworkResource, { addresses: all.map((address) => empty(NodeNetworkAddress, { address })) }),
  ],
});

test.each<[string, Partial<NodeResources>, string]>([
  ["a long name of an interface", { networks: [empty(NetworkResource, { device: long })] }, "Networks"],
  ["a long address", withAddresses([long]), "Networks"],
  ["too many addresses", withAddresses(Array.from({ length: 4097 }, () => "::1")), "Networks"],
  ["an impossible speed", { cpu: { ...cpu, cpuShares: 2 ** 52 } }, "Cpu"],
  ["an impossible core", { cpu: { ...cpu, reservableCpuCores: [-1] } }, "Cpu"],
])("a node with %s is refused, because placements would contain this value", (_, known, field) => {
  const admitted = admitNode(sampleNode(1, { nodeResources: empty(NodeResources, known) }));
  expect(admitted).toMatchObject({ failure: { field: `NodeResources.${field}` } });
});

test("the lists of reserved ports have a limit", () => {
  const isAdmitted = (count: number) => {
    const reservedResources = empty(NodeReservedResources, { networks: { reservedHostPorts: "8080,".repeat(count) } });
    return admitNode(sampleNode(1, { reservedResources })).ok;
  };
  expect([10_000, 20_000].map(isAdmitted)).toEqual([true, false]);
});

const drivers = Object.fromEntries(Array.from({ length: 257 }, (_, at) => [`driver${at}`, empty(DriverInfo)]));

test.each<[string, Partial<Node>]>([
  ["Name", { name: "a\u001b[2J" }],
  ["Drivers", { drivers }],
  ["NodeResources", { nodeResources: empty(NodeResources, { memory: { memoryMb: 2 ** 52 } }) }],
  ["NodeResources", { reservedResources: empty(NodeReservedResources, { memory: { memoryMb: -(2 ** 52) } }) }],
])("a node whose %s would harm the readers of the list of nodes is refused", (field, known) => {
  expect(admitNode(sampleNode(1, known))).toMatchObject({ failure: { field } });
});

test("a node whose file system reports eight exbibytes is admitted", () => {
  expect(admitNode(sampleNode(1, { nodeResources: empty(NodeResources, { disk: { diskMb: 2 ** 43 } }) })).ok).toBe(
    true,
  );
});
