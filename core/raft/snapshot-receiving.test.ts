import { expect, it } from "vitest";
import { Prng } from "#core/base";
import { bootstrap, configurationOf, defaultLimits, Raft, type RaftEvent, timingOf } from "#core/raft";

it("a follower that cannot save a chunk stays silent, and asks for offset 0 when the leader tries again", () => {
  const configuration = configurationOf(["a", "b"].map((id) => ({ id, address: id, suffrage: "voter" })));
  const raft = new Raft(
    { id: "b", timing: timingOf(1), random: new Prng(1), ...defaultLimits },
    bootstrap(configuration),
  );
  raft.start(0);
  const snapshot = { id: "s", index: 9, term: 1, configuration, bytes: 30, hash: "" };
  const chunk = { type: "snapshot-chunk", from: "a", to: "b", term: 1, snapshot, data: new Uint8Array(10) } as const;
  const answers = (event: RaftEvent) =>
    raft.step(event, 0).flatMap((effect) => (effect.type === "send" ? [effect.message] : []));
  const receive = (offset: number) => answers({ type: "message", message: { ...chunk, offset } });
  const saved = (nextOffset: number) => answers({ type: "chunk-saved", snapshotId: "s", nextOffset });
  expect([...receive(0), ...saved(10)]).toMatchObject([{ nextOffset: 10 }]);
  expect([...receive(10), ...saved(0)]).toEqual([]);
  expect(receive(10)).toMatchObject([{ nextOffset: 0 }]);
});

it("a follower remembers a received snapshot whose entries it already has", () => {
  const configuration = configurationOf(["a", "b"].map((id) => ({ id, address: id, suffrage: "voter" })));
  const options = { id: "b", timing: timingOf(1), random: new Prng(1), ...defaultLimits };
  const raft = new Raft(options, bootstrap(configuration));
  raft.start(0);
  const snapshot = { id: "s", index: 1, term: 1, configuration, bytes: 10, hash: "" };
  const chunk = { from: "a", to: "b", term: 1, snapshot, offset: 0, data: new Uint8Array(10) };
  raft.step({ type: "message", message: { type: "snapshot-chunk", ...chunk } }, 0);
  const effects = raft.step({ type: "snapshot-received", snapshotId: "s" }, 0);
  expect(effects.map(({ type }) => type)).not.toContain("restore");
  expect(raft.status().snapshotIndex).toBe(1);
});
