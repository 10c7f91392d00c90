import { expect, test } from "vitest";
import { err, failureOf, ok } from "#core/base";
import type { DiskQuery } from "#core/rpc";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { DiskRelay } from "./disk-relay.ts";

/** Creates a region in which an allocation on node 2 replaces one on node 1. No node is connected. */
function moving(migrate: boolean) {
  const book = regionBook([1, 2, 3].map((number) => sampleNode(number)));
  for (const rTarget of ["node-1", "node-2"]) {
    const ephemeralDisk = { sticky: false, migrate, sizeMb: 300 };
    const taskGroups = [sampleGroup({ count: 1, ephemeralDisk, tasks: [sampleTask({ env: { rTarget } })] })];
    book.register(sampleJob({ taskGroups, constraints: [{ lTarget: "${node.unique.name}", operand: "=", rTarget }] }));
    book.run();
  }
  const { allocations } = book.store;
  const [old = 0, next = 0] = ["stop", "run"].map((desired) =>
    book.slots().find((slot) => allocations.desiredAt(slot) === desired),
  );
  const relay = new DiskRelay({
    store: () => book.store,
    identify: async (_, secretId) => (secretId === "s" ? ok(sampleNode(0)) : err("denied", "wrong secret")),
    ask: async (nodeId, { sendDisk }) => err("no_path", `asked ${nodeId} for ${sendDisk?.allocId}`),
  });
  const ask = (node: number, query: Partial<DiskQuery> = {}, secretId = "s") => {
    const request = {
      nodeId: sampleNode(node).id,
      secretId,
      replacementId: allocations.idAt(next),
      heldIds: null,
      ...query,
    };
    return relay
      .answer(request, new AbortController().signal)
      .next()
      .then(
        (first) => (first.done ? undefined : first.value.file),
        (thrown: unknown) => failureOf(thrown).message,
      );
  };
  return { book, old, next, oldId: allocations.idAt(old), ask };
}

test("only the node of the replacement gets the data, and only after the old tasks have ended", async () => {
  const { book, old, oldId, ask } = moving(true);
  expect(await ask(2)).toBe("its tasks have not ended yet");
  book.report("complete", [old]);
  expect(await ask(3)).toBe("only the node of the replacement may fetch it");
  expect(await ask(2, {}, "guessed")).toBe("wrong secret");
  expect(await ask(2)).toBe(`asked ${sampleNode(1).id} for ${oldId}`);
});

test("a replacement whose node has been disconnected still gets the data", async () => {
  const { book, old, next, oldId, ask } = moving(true);
  book.report("complete", [old]);
  book.report("unknown", [next]);
  expect([book.store.allocations.clientAt(next), await ask(2)]).toEqual(["unknown", expect.stringContaining(oldId)]);
});

test("a replacement that was lost while it waited is not told to start without the data", async () => {
  const { book, old, next, ask } = moving(true);
  book.report("complete", [old]);
  book.report("lost", [next]);
  expect(await ask(2)).toBe("the servers have given up the allocation that waits for it");
});

test("the data of a group that does not migrate stays on its node", async () => {
  const { book, old, ask } = moving(false);
  book.report("complete", [old]);
  expect(await ask(2)).not.toContain("asked");
});

test("the old node may delete the data as soon as the replacement runs", async () => {
  const { book, old, next, oldId, ask } = moving(true);
  const query = { replacementId: "", heldIds: [oldId] };
  book.report("complete", [old]);
  expect(await ask(1, query)).toBeUndefined();
  book.report("running", [next]);
  expect(await ask(1, query)).toBe(oldId);
});
