import { type Duplex, PassThrough } from "node:stream";
import { setImmediate as settled } from "node:timers/promises";
import { expect, test } from "vitest";
import { err, ok, type Result } from "#core/base";
import { ManualTime } from "#test/clients";
import { LeaderRoute } from "./leader-route.ts";

/** A route whose calls to other servers stay open until the test answers them. */
function routeTo(first: string | undefined) {
  let leader = first;
  const clock = new ManualTime();
  const opening = new Map<string, (opened: Result<Duplex>) => void>();
  const rounds: ((confirmed: Result<void>) => void)[] = [];
  const route = new LeaderRoute({
    isAlone: () => false,
    isLeading: () => leader === "self",
    otherLeader: () => (leader === "self" ? undefined : leader),
    readIndex: () => new Promise((resolve) => rounds.push(resolve)),
    openRelay: (address) => new Promise((resolve) => opening.set(address, resolve)),
    clock,
    timers: clock,
    endOfTurn: setImmediate,
  });
  const elect = (next: string): Promise<void> => {
    leader = next;
    route.leadershipChanged();
    return settled();
  };
  const accept = (address: string): Duplex => {
    const relay = new PassThrough();
    opening.get(address)?.(ok(relay));
    return relay;
  };
  return { route, clock, rounds, opening, elect, accept, reached: route.reach("http", "127.0.0.1", () => true) };
}

test("a request that a paused leader has not accepted goes to the next leader", async () => {
  const { elect, accept, reached } = routeTo("paused");
  await elect("next");
  const [late, relay] = [accept("paused"), accept("next")];
  expect(await reached).toEqual(ok(relay));
  expect([late.destroyed, relay.destroyed]).toEqual([true, false]);
});

test("a leader that no majority confirms does not serve the request locally", async () => {
  const { rounds, elect, accept, reached } = routeTo("self");
  await settled();
  rounds[0]?.(err("no_leader", "No cluster leader"));
  await settled();
  await elect("next");
  const relay = accept("next");
  expect(await reached).toEqual(ok(relay));
});

test("the requests of one turn share a confirmation, and a later request waits for its own", async () => {
  const { route, rounds, reached } = routeTo("self");
  const reach = () => route.reach("http", "127.0.0.1", () => true);
  const second = reach();
  await settled();
  const late = reach();
  rounds[0]?.(ok(undefined));
  expect(await Promise.all([reached, second])).toEqual([ok("here"), ok("here")]);
  expect(await Promise.race([late, settled("waits")])).toBe("waits");
  rounds[1]?.(ok(undefined));
  expect([await late, rounds.length]).toEqual([ok("here"), 2]);
});

test.each([undefined, "self", "paused"])("a request fails after five seconds (leader: %s)", async (leader) => {
  const { clock, reached } = routeTo(leader);
  await settled();
  await clock.pass(5000);
  expect(await reached).toMatchObject({ failure: { message: "No cluster leader" } });
});

test.each([
  ["leader", true],
  ["next", false],
])("a failure says why the leader is unreachable, unless there is a new one (now: %s)", async (leader, isNamed) => {
  const { clock, opening, elect, reached } = routeTo("leader");
  opening.get("leader")?.(err("unavailable", "wrong gossip key"));
  await settled();
  await elect(leader);
  await clock.pass(5000);
  expect(JSON.stringify(await reached).includes("wrong gossip key")).toBe(isNamed);
});

test("relays to a former leader are closed after a short delay", async () => {
  const { clock, elect, accept, reached } = routeTo("former");
  const relay = accept("former");
  await reached;
  await elect("next");
  expect(relay.destroyed).toBe(false);
  await clock.pass(1000);
  expect(relay.destroyed).toBe(true);
});

test("an early confirmation holds only after a round that began later, and only while this server leads", async () => {
  const { route, rounds, elect } = routeTo("self");
  await settled();
  const holds = route.confirmEarly();
  rounds[0]?.(ok(undefined));
  await settled();
  expect(holds?.()).toBe(false);
  rounds[1]?.(ok(undefined));
  await settled();
  expect(holds?.()).toBe(true);
  await elect("next");
  expect([holds?.(), route.confirmEarly()]).toEqual([false, undefined]);
});

test("an early confirmation that the majority refuses does not hold", async () => {
  const { route, rounds, elect } = routeTo("other");
  await elect("self");
  const holds = route.confirmEarly();
  await settled();
  for (const answer of rounds) answer(err("no_leader", "No cluster leader"));
  await settled();
  expect(holds?.()).toBe(false);
});
