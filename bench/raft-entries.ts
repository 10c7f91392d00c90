/**
 * Measures the cost of the Raft protocol itself: three servers in one process, without a disk and a network. The result
 * is the number of entries per second of processor time with 1, 64 and 4,096 entries in progress. With 64 the rate must
 * be at least 5 times as high as with 1, and with 4,096 at least as high as with 64.
 */
import { assert, Prng } from "#core/base";
import {
  bootstrap,
  configurationOf,
  defaultLimits,
  entryCount,
  type Message,
  type PersistEffect,
  Raft,
  type RaftEffect,
  timingOf,
} from "#core/raft";

const ids = ["a", "b", "c"];
const command = new Uint8Array(256);
/** The number of entries between two snapshots. As in a real server, it does not depend on the size of the batches. */
const SNAPSHOT_ENTRIES = 8_192;

/** Three servers whose disks and network take no time. The proposals of one turn form one batch. */
class Trio {
  readonly #servers = new Map<string, Raft>();
  #queue: Message[] = [];
  #pending: { readonly id: string; readonly effect: PersistEffect }[] = [];
  committed = 0;
  #nowMs = 0;

  constructor() {
    const initial = configurationOf(ids.map((id) => ({ id, address: id, suffrage: "voter" })));
    for (const id of ids) {
      const raft = new Raft({ id, timing: timingOf(1), random: new Prng(1), ...defaultLimits }, bootstrap(initial));
      this.#servers.set(id, raft);
      this.#take(id, raft.start(0));
    }
    this.#nowMs = 800;
    this.#step("a", { type: "timer" });
    this.#step("a", { type: "timer" });
    this.settle();
    assert(this.#servers.get("a")?.status().established, "a leads");
  }

  propose(id: number, count: number): void {
    this.#step("a", { type: "propose", id, commands: Array.from({ length: count }, () => command) });
  }

  /** Continues until no write and no message is left. */
  settle(): void {
    while (this.#queue.length + this.#pending.length > 0) {
      const writes = this.#pending;
      this.#pending = [];
      for (const { id, effect } of writes) this.#step(id, { ...effect, type: "durable" });
      const messages = this.#queue;
      this.#queue = [];
      for (const message of messages) this.#step(message.to, { type: "message", message });
    }
  }

  snapshot(): void {
    for (const [id, raft] of this.#servers) {
      const { appliedIndex: index } = raft.status();
      const term = raft.termAt(index);
      if (term === undefined) continue;
      const configuration = raft.configurationAt(index);
      this.#step(id, {
        type: "snapshot-saved",
        snapshot: { id: `${index}`, index, term, configuration, bytes: 1, hash: "" },
      });
    }
  }

  #step(id: string, event: Parameters<Raft["step"]>[0]): void {
    const raft = this.#servers.get(id);
    if (raft !== undefined) this.#take(id, raft.step(event, this.#nowMs));
  }

  #take(id: string, effects: readonly RaftEffect[]): void {
    for (const effect of effects) {
      if (effect.type === "send") this.#queue.push(effect.message);
      else if (effect.type === "persist") this.#pending.push({ id, effect });
      else if (effect.type === "apply" && id === "a") this.committed += entryCount(effect.runs);
    }
  }
}

/** Returns the entries per second of processor time with `outstanding` entries in progress. */
export function measureEntries(outstanding: number, forSeconds: number): number {
  const trio = new Trio();
  const before = trio.committed;
  const started = process.cpuUsage();
  let id = 1;
  for (let seconds = 0; seconds < forSeconds; seconds = cpuSeconds(started)) {
    for (let entries = 0; entries < SNAPSHOT_ENTRIES; entries += outstanding) {
      trio.propose(id++, outstanding);
      trio.settle();
    }
    trio.snapshot();
  }
  return (trio.committed - before) / cpuSeconds(started);
}

function cpuSeconds(since: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(since);
  return (user + system) / 1e6;
}

/** Returns true if the goals are met. */
export function run(write: (line: string) => void): boolean {
  for (const outstanding of [1, 64, 4096]) measureEntries(outstanding, 0.2);
  const [one, many, most] = [1, 64, 4096].map((outstanding) => measureEntries(outstanding, 2)) as [
    number,
    number,
    number,
  ];
  write(`entries per CPU second: 1 outstanding ${one.toFixed(0)}, 64 ${many.toFixed(0)}, 4096 ${most.toFixed(0)}`);
  write(`64 ÷ 1: ${(many / one).toFixed(1)} (≥ 5), 4096 ÷ 64: ${(most / many).toFixed(2)} (≥ 1)`);
  return many / one >= 5 && most >= many;
}
