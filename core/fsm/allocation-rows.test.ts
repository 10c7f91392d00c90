import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { orThrow, Prng, uuidFrom } from "#core/base";
import { readAllocation, readServices, type Store } from "#core/store";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";
import { persist, restore, SnapshotReader } from "./snapshot.ts";
import { block, BlockReader } from "./snapshot-blocks.ts";
import { stateHash } from "./state-hash.ts";

/** A compressed snapshot with full rows. Its job has a running allocation with a service, a failed one and a pending one. */
const OLDER_SNAPSHOT = `
H4sIAAAAAAAAA8VUXWgcVRQ+Z3b27mSyu1m3+dESzBLS2gaSdreLTVJoWlpFBKvUPxBxuDtzszvN3bnr3JlNIyKLrTQoEZH6gwgJLX1oBW3AYgOFFq1FfCiR
oohQFPzDF/VFa1Gs3P1JI1SNvngeDuecOec737lz7o0DwLixe+9De+/fs/M+JPDNo5FL3yMA/oRkYHNDskNKD+WVGlFq8woxUSYjjp1NE084bCjbvwbbJ5nv
MT7s0TKLctcL969fi4Sgfm67YZiIySjqtRqmo6ifey0+mECCqMKIacSxmMMmaMiD7d3V7Fgum8vlRke3jORz+XxuJJ8b3XqnwbhbdAuc3R31GXWmH6idn/s4
/sgA9iPp2CMclvFZ0ZUB85ljxnbxUJmp2vwbv18tPHYLGj6dsth+ZifR0OJaOnYXozwoTR9EbQa1FWPn/sXYuf9h7KdXM/bSW/84tj6D+lLfU7+9AgDdcBhN
UuSiQHmyRSkdmWKFtUrdGpPMr7o2yziDEcTB4WXWd+AuJCrFIOu3YBaJXqauZy53TXdhzBblMvWc9v5NBdfbFPgh6789hvoHGK9pgzoan+pezA89z/WKT86f
VbxrSA6iMYNk8tkjF+4FgB6857/Q+0vckwtv9qwDAH2gTt5sFSQTqPwYxrWU1qmlETvJzfGTp0pHJgDA2EYilHNzQ/3YK0LwzJQblDKU84xaB5lxvUxQYhm7
8ReGO2u1Xw6/eOy2Xi2jbSStJmZ6d8OoF9Vx/pT5zOKPiYsIsANBkcFWnXJAgwHWlL/Z02wEQIcuXY/r6VZ5N0G1uXoGADSAHVCDZcGVfhRXdRXIu8+dWdS+
PPCdNru0+LLx+eWvFjqaWAigR/XT37507Ux2/gele7oB4fl1W6/N/Xx8HK+bAN2kE9NIcNKMTvjCCzrnsdfMmFFY1TMEhy4emiVXDrz/YdsXly/MmscWPlmK
NkdSZ0CaLGauKJ3pW9lag95qX37s4cVxfLAuX58FgNNH37uknXj1+KnkZx/NXTVeeH3hHazjaUrrehOwoTduuBEK3hB56e0T1fMIsDNa3xWNUM6FLYm+TxSk
Ht8nClaV+dIVntQTypNhuUx9l0nS0XALZVfWv0OUVSmX0O6wChfTZeYFEhIK1vJZWdS/mXVXLZdEU71NskJtJsF8PBQBtWSF2dDesENJiwxS0i4xJ+TMt2zh
TbhFSNEwEBWXi6AV6agw3xWOa1uchp5dgoS0KXe9osWqzAugq3kRrcab5NNA0Y22+UIE1iSbltBGbW4FYpJ5sGbZtApCBCq9AqYKVgR37elGri84k5BSJg2D
klVmQUk4Em5SkYLrOaq7H6qkeEnIwKoKHpaZhPQKz7I5dcsS2qrUd2lBJaep0zzORjtXAcgS9ZnThDN8wbkIAwmppnX9dPt/3fbE8u35A3IMYHlOBwAA`;

function restoredAgain(store: Store): Store {
  using state = persist(store);
  return orThrow(restore(state));
}

test("a snapshot with full rows can still be read, and written again", () => {
  const older = orThrow(restore([gunzipSync(Buffer.from(OLDER_SNAPSHOT, "base64"))]));
  for (const store of [older, restoredAgain(older)]) {
    const slots = store.allocations.ofJob("default", "web");
    const allocations = slots.map((slot) => readAllocation(store, slot).alloc);
    expect(allocations.map(({ name, clientStatus }) => `${name} ${clientStatus}`)).toEqual([
      "web.web[0] running",
      "web.web[1] failed",
      "web.web[2] pending",
    ]);
    expect(allocations[0]?.metrics?.scoreMetaData).not.toHaveLength(0);
    expect(slots.flatMap((slot) => readServices(store, slot))).toMatchObject([{ serviceName: "front", port: 80 }]);
    expect(store.services.get("default", "front")?.slots.size).toBe(1);
    expect(stateHash(store)).toBe(stateHash(older));
  }
});

test("an allocation takes less than 100 bytes of a snapshot", () => {
  const nodes = Array.from({ length: 100 }, (_, number) => sampleNode(number));
  const region = regionBook(nodes, [sampleJob({ taskGroups: [sampleGroup({ count: 3000 })] })]);
  const bytes = (): number => {
    using state = persist(region.store);
    return [...state].reduce((sum, piece) => sum + piece.length, 0);
  };
  const before = bytes();
  region.run();
  region.report("running", region.slots());
  expect((bytes() - before) / 3000).toBeLessThan(100);
  expect(stateHash(restoredAgain(region.store))).toBe(stateHash(region.store));
});

/** Returns a region with free and reused slots, ended allocations, and more rows than one batch of the decoder. */
function churnedRegion(): RegionBook {
  const random = new Prng(7);
  const region = regionBook(Array.from({ length: 30 }, (_, number) => sampleNode(number)));
  for (const jobId of ["first", "second", "third"]) {
    region.register(sampleJob({ id: jobId, taskGroups: [sampleGroup({ count: 300 })] }));
    region.run({ id: uuidFrom(random), jobId });
    const some = (): number[] => region.slots(jobId).filter(() => random.below(4) === 0);
    region.report("running", some());
    remove(region.store, some());
    region.report("failed", some());
  }
  return region;
}

function remove(store: Store, slots: readonly number[]): void {
  store.begin(store.lastIndex);
  for (const slot of slots) store.deleteAllocation(slot);
  store.finish();
}

/** Returns the indexes and sums that a snapshot does not contain, with ids in place of slots. */
function derived({ allocations, nodes }: Store): unknown {
  const idsOf = (slots: Iterable<number>): string[] => Array.from(slots, (slot) => allocations.idAt(slot));
  const { usedCpuMhz, usedMemoryMib, usedDiskMib, liveAllocations, allocations: all } = nodes.columns;
  return {
    byId: idsOf(allocations.ids.withPrefix()),
    byCreation: idsOf(allocations.created.slots({}, "default")),
    jobs: new Map(
      Array.from(allocations.versions.values(), ({ job, jobCounts, counts, liveAllocations: live }) => [
        job.id,
        {
          ids: idsOf(allocations.ofJob(job.namespace, job.id)).sort(),
          counts: [jobCounts.allocations, jobCounts.liveAllocations, counts.of("run", "failed"), live],
        },
      ]),
    ),
    evaluations: [...allocations.evaluations.values()].sort().map((id) => idsOf(allocations.ofEvaluation(id)).sort()),
    deployments: [...allocations.deployments.values()],
    nodes: Array.from(nodes.slots(), (slot) => ({
      ids: idsOf(allocations.ofNode(slot)).sort(),
      sums: [usedCpuMhz, usedMemoryMib, usedDiskMib, liveAllocations, all].map((column) => column.get(slot)),
      evictable: nodes.prioritySumsAt(slot).upTo(100),
    })),
  };
}

test("a restore computes the same indexes and sums as single writes, and holds nothing beyond its rows", () => {
  const { store } = churnedRegion();
  const restored = restoredAgain(store);
  expect(restored.allocations.size).toBeGreaterThan(600);
  expect(stateHash(restored)).toBe(stateHash(store));
  expect(derived(restored)).toEqual(derived(store));
  const { ids, columns, metrics, versions } = restored.allocations;
  const slots = [...ids.withPrefix()];
  const metricNumbers = slots.map((slot) => columns.metric.get(slot));
  remove(restored, slots);
  remove(store, [...store.allocations.ids.withPrefix()]);
  expect(derived(restored)).toEqual(derived(store));
  expect([versions.size, metricNumbers.some((number) => metrics.isUsed(number))]).toEqual([0, false]);
});

test("allocations that end early or lack a definition are refused even if the checksums match", () => {
  const region = regionBook([sampleNode(0)], [sampleJob({ taskGroups: [sampleGroup({ count: 1 })] })]);
  region.run();
  using state = persist(region.store);
  const blocks = [...state].flatMap((piece) => [...new BlockReader().push(piece)]);
  const failureAfter = (damage: (content: Uint8Array) => Uint8Array): unknown => {
    const read = restore(
      blocks.map(({ section, content }) => block(section, section === 145 ? damage(content) : content)),
    );
    return read.ok ? undefined : read.failure.message;
  };
  expect(failureAfter((content) => content)).toBeUndefined();
  expect(failureAfter((content) => content.subarray(0, -1))).toContain("the bytes end early");
  // The block begins with the tag and the number of a node's definition.
  expect(failureAfter((content) => content.with(1, 99))).toContain("which the snapshot does not contain");
});

test.each([1000, 1_000_000])("a restore does not depend on its buffer of %i bytes after reading it", (bytes) => {
  const region = regionBook([sampleNode(0), sampleNode(1)], [sampleJob()]);
  region.run();
  const { store } = region;
  using state = persist(store);
  const [file, buffer, reader] = [Buffer.concat([...state]), Buffer.alloc(bytes), new SnapshotReader()];
  for (let at = 0; at < file.length; at += bytes) {
    reader.push(buffer.subarray(0, file.copy(buffer, 0, at)));
    buffer.fill(0);
  }
  const whole = (from: Store): unknown[] =>
    Array.from(from.allocations.created.slots(), (slot) => readAllocation(from, slot));
  expect(JSON.stringify(whole(orThrow(reader.finish())))).toBe(JSON.stringify(whole(restoredAgain(store))));
});
