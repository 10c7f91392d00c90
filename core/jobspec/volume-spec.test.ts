import { expect, test } from "vitest";
import { HostVolume } from "#core/model";
import { empty } from "#core/schema";
import { parseVolumeFile, volumeSpecFaults } from "./mod.ts";

test.each([
  'type = "host"\ncapacity_min = "2TiB"\nparameters { uid = 7 }\nconstraint {\nattribute = "${meta.disk}"\nvalue = "ssd"\n}',
  '{"type": "host", "capacity_min": "2TiB", "parameters": {"uid": 7}, "constraint": [{"attribute": "${meta.disk}", "value": "ssd"}]}',
])("a volume file has sizes, parameters and constraints (%#)", (text) => {
  const constraints = [{ lTarget: "${meta.disk}", operand: "=", rTarget: "ssd" }];
  expect(parseVolumeFile(text, "stdin")).toMatchObject({
    value: { volume: { requestedCapacityMinBytes: 2 ** 41, parameters: { uid: "7" }, constraints } },
  });
});

test.each([
  'type = "csi"\ncapacity_max = "1GiB"\nsecrets { key = "s" }\ntopology_request {\npreferred {\ntopology {\nsegments = { "a.io/zone" = "z" }\n}\n}\n}',
  '{"type": "csi", "capacity_max": "1GiB", "secrets": {"key": "s"}, "topology_request": {"preferred": {"topology": [{"segments": {"a.io/zone": "z"}}]}}}',
])("the file of a CSI volume has sizes, secrets and topologies (%#)", (text) => {
  const requestedTopologies = { required: null, preferred: [{ segments: { "a.io/zone": "z" } }] };
  expect(parseVolumeFile(text, "stdin")).toMatchObject({
    value: { type: "csi", volume: { requestedCapacityMax: 2 ** 30, secrets: { key: "s" }, requestedTopologies } },
  });
});

test.each([
  ['type = "csi"\nhost_path = "/srv"', "host_path"],
  ['name = "data"', 'must contain type = "host"'],
  ['type = "host"\ncapacity = "lots"', "volume.hcl line 2"],
])("the file %j is refused", (text, reason) => {
  expect(parseVolumeFile(text, "volume.hcl")).toMatchObject({ failure: { message: expect.stringContaining(reason) } });
});

test("a file without a type gets no errors about the arguments of CSI volumes", () => {
  const parsed = parseVolumeFile('id = "data"\nexternal_id = "vol-1"\nsecrets { key = "s" }', "volume.hcl");
  const message = parsed.ok ? "" : parsed.failure.message;
  expect(message).toContain('must contain type = "host" or type = "csi"');
  expect(message).not.toMatch(/external_id|secrets/);
});

test("a name cannot smuggle a path or a command into a plugin", () => {
  const names = ["data", "data-1.a[12]", "..", "a/b", "-rf", "a b", "$(id)", "a\n", "x".repeat(129)];
  expect(names.filter((name) => volumeSpecFaults(empty(HostVolume, { name })).length === 0)).toEqual([
    "data",
    "data-1.a[12]",
  ]);
});
