import { expect, it } from "vitest";
import { Prng } from "#core/base";
import { bootstrap, configurationOf, defaultLimits, type Message, Raft, type RaftEvent, timingOf } from "#core/raft";
import { packData } from "./entry-run.ts";

const configuration = configurationOf([
  { id: "a", address: "a", suffrage: "voter" },
  { id: "b", address: "b", suffrage: "nonvoter" },
]);
const NOW_MS = 5000;
const HUGE = Number.MAX_SAFE_INTEGER;

/** Returns the leader of term 2, which has committed two entries. */
function leader(more: { readonly reportImpossible?: (from: string) => void }): Raft {
  const options = { id: "a", timing: timingOf(1), random: new Prng(1), ...defaultLimits, ...more };
  const raft = new Raft(options, bootstrap(configuration));
  const effects = [...raft.start(0)];
  // A late timer is put off once, to let waiting input go first.
  for (let count = 0; count < 2; count++) effects.push(...raft.step({ type: "timer" }, NOW_MS));
  for (const { type, epoch, index, term } of effects)
    if (type === "persist") effects.push(...raft.step({ type: "durable", epoch, index, term }, NOW_MS));
  expect(raft.status()).toMatchObject({ role: "leader", term: 2, commitIndex: 2 });
  return raft;
}

const envelope = { from: "b", to: "a", term: 3 };
const heartbeat = { ...envelope, type: "heartbeat", commit: 0, round: 0 } as const;
const answer = { ...envelope, type: "append-response", accepted: true, sequence: 1, hintTerm: 0 } as const;
const append = { ...envelope, type: "append-request", sequence: 1, previousTerm: 1, commit: 0 } as const;
const chunk = { ...envelope, type: "snapshot-chunk", offset: 0, data: new Uint8Array(1) } as const;
const snapshot = { id: "s", index: 9, term: 3, configuration, bytes: 1, hash: "" };
const oldRuns = (index: number) => packData({ index, term: 1, kind: "noop" }, [new Uint8Array(0), new Uint8Array(0)]);

it.each<[string, Message]>([
  ["a match beyond the leader's log", { ...answer, term: 2, matchIndex: 3 }],
  ["a second leader in one term", { ...heartbeat, term: 2 }],
  ["the receiver as its sender", { ...heartbeat, from: "a" }],
  ["a term that has no successor", { ...heartbeat, term: HUGE }],
  ["older terms after the committed entries", { ...append, previousIndex: 2, runs: oldRuns(3) }],
  ["older terms that overlap the committed entries", { ...append, previousIndex: 1, runs: oldRuns(2) }],
  ["a snapshot from a future term", { ...chunk, snapshot: { ...snapshot, term: 4 } }],
  ["a snapshot whose index has no successor", { ...chunk, snapshot: { ...snapshot, index: HUGE } }],
])("a message with %s is reported and dropped, but fails a simulation", (_, message) => {
  const event: RaftEvent = { type: "message", message };
  const senders: string[] = [];
  const raft = leader({ reportImpossible: (from) => senders.push(from) });
  const before = raft.status();
  raft.step(event, NOW_MS);
  expect([raft.status(), senders]).toEqual([before, [message.from]]);
  expect(() => leader({}).step(event, NOW_MS)).toThrow("impossible");
});
