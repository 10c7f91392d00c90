import { expect, test } from "vitest";
import { err } from "#core/base";
import type { Command } from "#core/fsm";
import { ManualLeader, sampleNode } from "#test/models";

const node = sampleNode(1);
const changed = { ...node, attributes: { ...node.attributes, "unique.storage.bytesfree": "0" } };

/** A leader whose writes wait for `disk`, or are refused while `isRefusing` is set. */
class StalledLeader extends ManualLeader {
  disk = Promise.resolve();
  isRefusing = false;

  override async propose(command: Command): ReturnType<ManualLeader["propose"]> {
    if (this.isRefusing) return err("too_many", "too many writes are waiting for the log");
    await this.disk;
    return super.propose(command);
  }

  /** Holds back all writes. The returned function lets them continue. */
  stall(): () => void {
    let resume = (): void => {};
    this.disk = new Promise((resolve) => (resume = resolve));
    return resume;
  }

  get status(): string | undefined {
    return this.store.nodes.get(node.id)?.status;
  }
}

async function leaderWithNode(status: string): Promise<StalledLeader> {
  const server = new StalledLeader();
  server.leader.lead(true);
  await server.nodes.register(node);
  await server.nodes.heartbeat(node.id, "s", status);
  return server;
}

test.each([
  ["a registration", "ready", ({ nodes }: ManualLeader) => nodes.register(changed)],
  ["its first status ready", "initializing", ({ nodes }: ManualLeader) => nodes.heartbeat(node.id, "s", "ready")],
])("a node does not count as silent while %s waits for the log", async (_, status, call) => {
  const server = await leaderWithNode(status);
  const resume = server.stall();
  const answer = call(server);
  await server.clock.pass(120_000);
  resume();
  expect(await answer).toMatchObject({ ok: true });
  await server.clock.pass(1000);
  expect(server.status).toBe("ready");
  await server.clock.pass(31_000);
  expect(server.status).toBe("down");
});

test("a node does not count as silent while the log refuses its registrations", async () => {
  const server = await leaderWithNode("ready");
  server.isRefusing = true;
  for (let attempt = 0; attempt < 4; attempt++) {
    await server.clock.pass(15_000);
    expect(await server.nodes.register(changed)).toMatchObject({ ok: false });
  }
  server.isRefusing = false;
  await server.clock.pass(15_000);
  expect(server.status).toBe("ready");
});

const PENDING = { value: { isPending: true } };

test("a ready node gets its lease while the log stalls, and its last description is stored afterwards", async () => {
  const server = await leaderWithNode("ready");
  const register = (described: typeof node) => server.nodes.register(described, { acceptsPending: true });
  const resume = server.stall();
  const answer = register(changed);
  await server.clock.pass(1000);
  expect([await answer, await register(node)]).toMatchObject([PENDING, PENDING]);
  resume();
  await server.clock.pass(1000);
  expect(await register(node)).not.toMatchObject(PENDING);
  expect(server.store.nodes.get(node.id)?.attributes).toEqual(node.attributes);
});

test("only a node that is still ready gets a lease for a registration that the log refuses", async () => {
  const server = await leaderWithNode("ready");
  const register = () => {
    server.isRefusing = true;
    return server.nodes.register(changed, { acceptsPending: true }).finally(() => (server.isRefusing = false));
  };
  expect(await register()).toMatchObject(PENDING);
  await server.clock.pass(31_000);
  expect([server.status, (await register()).ok]).toEqual(["down", false]);
});
