import { expect, test } from "vitest";
import { concatBytes, orThrow } from "#core/base";
import { HostVolume, MeshAuthority, MeshRoot, Namespace, RootKey } from "#core/model";
import { empty } from "#core/schema";
import { Store } from "#core/store";
import { outsideFactsOf, restoreFinishName } from "./carry-over.ts";
import type { Command } from "./commands.ts";
import { block } from "./snapshot-blocks.ts";
import { persist, persistForBackup, restore } from "./snapshot.ts";
import { stateHash } from "./state-hash.ts";
import { type Applied, encodeCommand, StateMachine } from "./state-machine.ts";

const uploadId = "first";
const finish: Command = { name: "restoreFinish", payload: { uploadId } };

function apply(machine: StateMachine, index: number, command: Command): Applied {
  return machine.apply(index, encodeCommand(command, { timeMs: 1, seed: 1, requestId: "" }));
}

function putNamespace(name: string): Command {
  return { name: "namespacePut", payload: { namespace: empty(Namespace, { name }) } };
}

function machineWith(namespace: string, index: number): StateMachine {
  const machine = new StateMachine(new Store());
  apply(machine, index, putNamespace(namespace));
  return machine;
}

function part(position: number, data: Uint8Array): Command {
  return { name: "restorePart", payload: { uploadId, position, data } };
}

const saved = machineWith("saved", 1000).store;
const file = concatBytes([...persistForBackup(saved)]);
const steps = [part(0, file.slice(0, 30)), part(1, file.slice(30, 60)), part(2, file.slice(60)), finish];

test.each([0, 1, 2, 3])("a server that starts from its own snapshot after step %i completes the restore", (last) => {
  const machine = machineWith("replaced", 1);
  const before = stateHash(machine.store);
  for (const [position, step] of steps.entries()) {
    expect(stateHash(machine.store)).toBe(before);
    orThrow(apply(machine, 2 + position, step).outcome);
    if (position === last) machine.replace(orThrow(restore(persist(machine.store))));
  }
  expect(stateHash(machine.store)).toBe(stateHash(saved));
  expect(apply(machine, 6, putNamespace("next")).changes.index).toBe(1002);
});

test("indexes do not go back when an older snapshot is restored", () => {
  const machine = machineWith("replaced", 2000);
  steps.forEach((step, position) => apply(machine, 2001 + position, step));
  expect(machine.store.tableIndex("namespaces")).toBe(2004);
  expect(machine.store.tableIndex("acl_token_bootstrap")).toBe(0);
});

test.each<[string, Command[]]>([
  ["lacks a part", steps.toSpliced(1, 1)],
  ["was cancelled", steps.toSpliced(2, 0, { name: "restoreCancel", payload: { uploadId } })],
])("a restore that %s changes nothing", (_, commands) => {
  const machine = machineWith("kept", 1);
  const before = stateHash(machine.store);
  expect(commands.map((step, position) => apply(machine, 2 + position, step)).at(-1)?.outcome.ok).toBe(false);
  expect(stateHash(machine.store)).toBe(before);
  expect(machine.store.restoration.parts).toEqual([]);
});

test("a server stops if only newer servers can read the snapshot", () => {
  const machine = machineWith("kept", 1);
  apply(machine, 2, part(0, concatBytes([...persistForBackup(saved)].toSpliced(1, 0, block(255, new Uint8Array(1))))));
  expect(() => apply(machine, 3, finish)).toThrow("does not know section 255");
});

/** Returns a region whose mesh has one root. The root key with the same id encrypts its private key. */
function machineWithRoot(regionId: string, id: string, notBeforeMs: number): StateMachine {
  const machine = new StateMachine(new Store());
  const authority = empty(MeshAuthority, { roots: [empty(MeshRoot, { id, notBeforeMs })] });
  const key = empty(RootKey, { keyId: id, state: "active" });
  apply(machine, 1, { name: "regionFound", payload: { regionId } });
  apply(machine, 2, { name: "rootKeyAdd", payload: { key, isFull: false } });
  const encrypted = { ...authority.encrypted, keyId: id };
  apply(machine, 3, { name: "meshAuthorityPut", payload: { ...authority, encrypted } });
  return machine;
}

test.each([
  ["keeps a newer root of the mesh", "here", 3000, "current"],
  ["brings the root of the mesh from a newer snapshot", "here", 1000, "saved"],
  ["brings the root of the mesh to a new cluster", "elsewhere", 3000, "saved"],
])("a restore %s", (_, regionId, notBeforeMs, id) => {
  const { store } = machineWithRoot("here", "saved", 2000);
  const machine = machineWithRoot(regionId, "current", notBeforeMs);
  const name = restoreFinishName(machine.store, outsideFactsOf(store));
  apply(machine, 4, part(0, concatBytes([...persistForBackup(store)])));
  orThrow(apply(machine, 5, { name, payload: { uploadId } }).outcome);
  const { mesh, rootKeys } = machine.store;
  expect(mesh.authority.row?.roots).toMatchObject([{ id }]);
  expect([rootKeys.get(id)?.keyId, rootKeys.active?.keyId]).toEqual([id, "saved"]);
});

test.each([
  ["", ""],
  ["delete", "delete"],
] as const)("the saved deletion of a host volume whose operation is now %j is restored as %j", (now, expected) => {
  const volume = empty(HostVolume, { id: "v", namespace: "default", name: "data", nodeId: "n" });
  const [machine, { store }] = [machineWith("current", 1), machineWith("saved", 1)];
  machine.store.volumes.put({ ...volume, operation: now });
  store.volumes.put({ ...volume, operation: "delete" });
  const name = restoreFinishName(machine.store, outsideFactsOf(store));
  apply(machine, 2, part(0, concatBytes([...persistForBackup(store)])));
  orThrow(apply(machine, 3, { name, payload: { uploadId } }).outcome);
  expect(machine.store.volumes.get("default", "v")?.operation).toBe(expected);
});
