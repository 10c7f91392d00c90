import { describe, expect, it } from "vitest";
import { Prng } from "#core/base";
import {
  type AppendRequest,
  bootstrap,
  configurationOf,
  defaultLimits,
  Raft,
  type RaftEffect,
  type RaftEvent,
  type SnapshotDescription,
  timingOf,
} from "#core/raft";

const KIB = 1024;
const alone = configurationOf([{ id: "a", address: "a:1", suffrage: "voter" }]);
const limits = { ...defaultLimits, appliedBytesMax: 64 * KIB, heldBytesMax: 256 * KIB };

/** A leader whose disk syncs at once. It is the only voter, so it leads from the start. */
class Leader {
  readonly raft = new Raft({ id: "a", timing: timingOf(1), random: new Prng(1), ...limits }, bootstrap(alone));
  #nowMs = 0;
  #request = 0;

  constructor() {
    this.#settle(this.raft.start(0));
    this.step({ type: "timer" });
  }

  step(event: RaftEvent): RaftEffect[] {
    return this.#settle(this.raft.step(event, this.#nowMs));
  }

  /** Commits `count` entries of 1 KiB, one after the other. */
  write(count: number): RaftEffect[] {
    const effects: RaftEffect[] = [];
    for (let written = 0; written < count; written++)
      effects.push(...this.step({ type: "propose", id: ++this.#request, commands: [new Uint8Array(KIB)] }));
    return effects;
  }

  /** Lets one heartbeat interval pass. */
  beat(): RaftEffect[] {
    this.#nowMs += 100;
    return this.step({ type: "timer" });
  }

  add(server: string): RaftEffect[] {
    const change = { type: "add-nonvoter", server, address: server } as const;
    return this.step({ type: "change-membership", id: ++this.#request, change });
  }

  /** Answers the latest append on behalf of its follower, which has the log up to `matchIndex`. */
  answer(append: AppendRequest, accepted: boolean, matchIndex: number): RaftEffect[] {
    const { to: from, from: to, term, sequence } = append;
    const answer = { type: "append-response", from, to, term, sequence, accepted, matchIndex, hintTerm: 0 } as const;
    return this.step({ type: "message", message: answer });
  }

  snapshot(): SnapshotDescription {
    const { appliedIndex: index } = this.raft.status();
    const term = this.raft.termAt(index) as number;
    return { id: `${index}`, index, term, configuration: this.raft.configurationAt(index), bytes: 10, hash: "" };
  }

  get inMemory(): number {
    const { baseIndex, lastIndex } = this.raft.status();
    return lastIndex - baseIndex;
  }

  #settle(effects: readonly RaftEffect[]): RaftEffect[] {
    const all = [...effects];
    for (const effect of all)
      if (effect.type === "persist") all.push(...this.raft.step({ ...effect, type: "durable" }, this.#nowMs));
    return all;
  }
}

function lastAppend(effects: readonly RaftEffect[]): AppendRequest {
  const appends = effects.flatMap((effect) =>
    effect.type === "send" && effect.message.type === "append-request" ? [effect.message] : [],
  );
  return appends.at(-1) as AppendRequest;
}

const types = (effects: readonly RaftEffect[]) => effects.map((effect) => effect.type);

describe("memory for applied entries", () => {
  it("is released without a snapshot, and the log on disk stays as it is", () => {
    const leader = new Leader();
    for (let round = 0; round < 100; round++) {
      expect(types(leader.write(10))).not.toContain("release");
      expect(leader.inMemory).toBeLessThan(64);
    }
    expect(leader.raft.lastIndex).toBeGreaterThan(1000);
    expect(leader.raft.configurationAt(leader.raft.lastIndex)).toEqual(alone);
  });

  it("is released without dropping entries from disk that no snapshot contains", () => {
    const leader = new Leader();
    leader.write(100);
    const snapshot = leader.snapshot();
    leader.write(100);
    const effects = leader.step({ type: "snapshot-saved", snapshot });
    expect(effects).toMatchObject([{ type: "release", before: snapshot.index + 1 }]);
  });

  it("is not needed for a new follower, which gets a snapshot instead of released entries", () => {
    const leader = new Leader();
    leader.write(100);
    const probe = lastAppend(leader.add("b"));
    expect(types(leader.answer(probe, false, 0))).toContain("take-snapshot");
    expect(types(leader.beat())).toContain("take-snapshot");
    const snapshot = leader.snapshot();
    leader.write(100);
    leader.step({ type: "snapshot-saved", snapshot });
    const effects = leader.beat();
    expect(types(effects)).not.toContain("take-snapshot");
    expect(effects).toContainEqual(expect.objectContaining({ type: "load-chunk", to: "b", snapshotId: snapshot.id }));
    expect(leader.raft.termAt(snapshot.index), "the entries after the snapshot are held").toBeDefined();
  });

  it("is not needed for a new follower even if its snapshot is lost and rewritten with different bytes", () => {
    const leader = new Leader();
    leader.write(100);
    const probe = lastAppend(leader.add("b"));
    const lost = leader.snapshot();
    const rewritten = { ...lost, hash: "other" };
    leader.step({ type: "snapshot-saved", snapshot: lost });
    leader.answer(probe, false, 0);
    leader.step({ type: "snapshot-saved", snapshot: rewritten });
    const loaded = { type: "chunk-loaded", to: "b", snapshotId: lost.id, offset: 0, data: new Uint8Array(1) } as const;
    expect(types(leader.step(loaded))).toContain("load-chunk");
    expect(leader.step(loaded)).toMatchObject([{ type: "send", message: { snapshot: rewritten } }]);
  });

  it("is kept for a silent follower up to a limit", () => {
    const leader = new Leader();
    const probe = lastAppend(leader.add("b"));
    leader.answer(probe, true, leader.raft.lastIndex);
    leader.write(150);
    expect(leader.inMemory).toBeGreaterThanOrEqual(150);
    leader.write(1000);
    expect(leader.inMemory).toBeLessThan(256);
  });
});
