import { expect, it } from "vitest";
import { Prng } from "#core/base";
import { bootstrap, configurationOf, defaultLimits, type Message, Raft, type RaftEffect, timingOf } from "#core/raft";

const configuration = configurationOf(["a", "b", "c"].map((id) => ({ id, address: id, suffrage: "voter" })));

function hearLeader(raft: Raft, to: string, nowMs: number): void {
  raft.step({ type: "message", message: { type: "heartbeat", from: "a", to, term: 1, commit: 0, round: 0 } }, nowMs);
}

/** Returns a follower of "a" whose connection from the server `from` closes at time 0. */
function follower(id: string, from: string): Raft {
  const raft = new Raft({ id, timing: timingOf(1), random: new Prng(1), ...defaultLimits }, bootstrap(configuration));
  raft.start(0);
  hearLeader(raft, id, 0);
  raft.step({ type: "disconnected", from }, 0);
  return raft;
}

function sent(effects: readonly RaftEffect[]): Message[] {
  return effects.flatMap((effect) => (effect.type === "send" ? [effect.message] : []));
}

function firstCampaignMs(raft: Raft): number {
  let nowMs = 20;
  while (nowMs < 1000 && sent(raft.step({ type: "timer" }, nowMs)).length === 0) nowMs++;
  return nowMs;
}

it("followers campaign early and in turn when the leader's connection closes", () => {
  expect([follower("b", "a"), follower("c", "a")].map(firstCampaignMs)).toEqual([50, 250]);
});

it("a follower waits as usual if the leader connects again, or if another connection has closed", () => {
  const reconnected = follower("b", "a");
  hearLeader(reconnected, "b", 10);
  for (const raft of [reconnected, follower("b", "c")]) expect(firstCampaignMs(raft)).toBeGreaterThanOrEqual(500);
});

it("an early campaign gets a pre-vote only from a server that has lost the leader too", () => {
  const message = sent(follower("b", "a").step({ type: "timer" }, 50)).find(({ to }) => to === "c") as Message;
  const answers = ["a", "b"].flatMap((lost) => sent(follower("c", lost).step({ type: "message", message }, 50)));
  expect(answers).toMatchObject([{ granted: true }, { granted: false }]);
});
