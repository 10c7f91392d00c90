import { describe, expect, test } from "vitest";
import { watchKey, Watches } from "#core/store";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";

const nothing = { allocationIds: null, evaluationIds: null, jobs: null, nodeIds: null, deploymentIds: null };

function running(count: number): RegionBook {
  const book = regionBook([sampleNode(1)], [sampleJob({ taskGroups: [sampleGroup({ count })] })]);
  book.run();
  return book;
}

function remove({ store }: RegionBook, slot: number): void {
  store.begin(store.lastIndex);
  store.deleteAllocation(slot);
  store.finish();
}

/** Applies entries that change nothing, so that freed slots may be used again. */
function passEntries(book: RegionBook, count = 5): void {
  for (let entry = 0; entry < count; entry++) book.apply({ name: "reap", payload: nothing });
}

describe("the slot of a removed allocation", () => {
  test("is used again", () => {
    const book = running(1);
    const [slot] = book.slots() as [number];
    remove(book, slot);
    passEntries(book);
    book.run();
    expect(book.slots()).toEqual([slot]);
  });

  test("is not used again while a reader holds it", () => {
    const book = running(1);
    const [slot] = book.slots() as [number];
    const held = book.store.hold();
    const id = book.store.allocations.idAt(slot);
    remove(book, slot);
    passEntries(book);
    book.run();
    expect(book.slots()).not.toContain(slot);
    expect(book.store.allocations.idAt(slot)).toBe(id);
    held[Symbol.dispose]();
    passEntries(book);
    remove(book, book.slots()[0] as number);
    book.run();
    expect(book.slots()).toEqual([slot]);
  });

  test("is used again even if there is always a reader that holds newer slots", () => {
    const book = running(1);
    const [slot] = book.slots() as [number];
    remove(book, slot);
    let held = book.store.hold();
    for (let round = 0; round < 5; round++) {
      const next = book.store.hold();
      passEntries(book, 2);
      held[Symbol.dispose]();
      held = next;
    }
    book.run();
    expect(book.slots()).toEqual([slot]);
  });
});

describe("a blocking query", () => {
  const keys = (book: RegionBook, slot: number): readonly (readonly [string, string])[] => [
    ["all allocations", watchKey.table("allocs")],
    ["the allocation", watchKey.row("allocs", book.store.allocations.idAt(slot), "default")],
    ["its job", watchKey.allocsOfJob("default", "web")],
    ["its node", watchKey.allocsOfNode(sampleNode(1).id)],
    ["its evaluation", watchKey.allocsOfEvaluation(book.store.allocations.evaluationAt(slot))],
  ];

  test("wakes when an allocation changes, whichever of its keys is watched", () => {
    const book = running(2);
    const [slot, other] = book.slots() as [number, number];
    for (const [what, key] of keys(book, slot)) {
      const watches = new Watches();
      const woken: string[] = [];
      watches.park([key], () => woken.push(what));
      watches.park([watchKey.row("allocs", book.store.allocations.idAt(other), "default")], () => woken.push("other"));
      watches.notify({ index: 1, rows: [], allocations: [{ slot, event: "client" }] }, book.store);
      expect(woken).toEqual([what]);
      expect(watches.size).toBe(1);
    }
  });

  test("is woken once, and leaves without disturbing the others that watch its keys", () => {
    const watches = new Watches();
    const woken: string[] = [];
    const park = (name: string, ...keys: string[]) => watches.park(keys, () => woken.push(name));
    const leave = park("gone", "jobs", "nodes");
    park("twice", "jobs", "evals", "evals");
    leave();
    park("later", "nodes");
    leave();
    expect(watches.size).toBe(2);
    for (const key of ["evals", "jobs", "nodes"]) watches.wake(key);
    expect([woken, watches.size]).toEqual([["twice", "later"], 0]);
  });
});

test("an allocation is found by its id, even in upper case, and a string that is not an id finds nothing", () => {
  const book = running(1);
  const { allocations } = book.store;
  const [slot] = book.slots() as [number];
  const id = allocations.idAt(slot);
  expect(allocations.slotOf(id.toUpperCase())).toBe(slot);
  for (const text of ["", id.slice(1), `${id}0`, id.replace("-", "0"), `é${id.slice(1)}`, `g${id.slice(1)}`])
    expect(allocations.slotOf(text)).toBeUndefined();
});
