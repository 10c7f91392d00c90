import { expect, test } from "vitest";
import type { Command } from "#core/fsm";
import { ManualLeader, sampleNode } from "#test/models";

/** A leader whose clock advances by a millisecond with each write. */
class SlowLeader extends ManualLeader {
  mostWritesInTurn = 0;
  #writesInTurn = 0;

  override propose(command: Command): ReturnType<ManualLeader["propose"]> {
    this.clock.freeze(1);
    this.mostWritesInTurn = Math.max(this.mostWritesInTurn, ++this.#writesInTurn);
    setImmediate(() => (this.#writesInTurn = 0));
    return super.propose(command);
  }
}

test("a new leader marks many silent nodes as down promptly, but not in one turn of the event loop", async () => {
  const server = new SlowLeader();
  for (let number = 1; number <= 30; number++) await server.nodes.register(sampleNode(number));
  server.leader.lead(true);
  await server.clock.pass(59_000);
  server.mostWritesInTurn = 0;
  await server.clock.pass(1_400);
  expect([...server.store.nodes.values()].filter(({ status }) => status === "down")).toHaveLength(30);
  expect(server.mostWritesInTurn).toBeLessThan(5);
});
