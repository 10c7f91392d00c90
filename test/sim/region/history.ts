import { crc32c } from "#core/base";
import { type Applied, StateMachine, stateHash } from "#core/fsm";
import type { RolloutRecord } from "#core/model";
import { type ChangeSet, Store } from "#core/store";
import type { Consensus } from "#server/consensus";
import { Violation } from "../raft/ledger.ts";
import { describeAllocation, Invariants } from "./invariants.ts";
import type { Federated } from "./federated.ts";
import type { World } from "./world.ts";

interface Committed {
  readonly bytes: Uint8Array;
  /** The index of the command before this one. Raft's own entries leave gaps. */
  readonly previous: number;
}

/** The commands that a region has committed, and a reference state that never crashes and never uses a snapshot. */
export class History {
  readonly store = new Store();
  readonly #world: World;
  readonly #federated: Federated | undefined;
  readonly #machine = new StateMachine(this.store);
  readonly invariants: Invariants;
  readonly #commands = new Map<number, Committed>();
  readonly #leaders = new Map<number, string>();
  readonly #restored: { readonly server: string; readonly index: number; readonly hash: number }[] = [];

  constructor(world: World, mayLoseNodes: boolean, federated?: Federated) {
    this.#federated = federated;
    this.#world = world;
    this.invariants = new Invariants(world, this.store, mayLoseNodes);
  }

  follow(server: string, consensus: Consensus): void {
    const restored = ({ store }: Consensus): void => {
      if (store.lastIndex > 0) this.#restored.push({ server, index: store.lastIndex, hash: stateHash(store) });
    };
    restored(consensus);
    consensus.onRestored(() => {
      this.#world.count("snapshots installed");
      restored(consensus);
    });
    consensus.onLeadership(({ isLeader }) => isLeader && this.#elected(server, consensus.status().term));
  }

  applying(server: string, { lastIndex }: Store, index: number, bytes: Uint8Array): void {
    if (index > this.store.lastIndex) this.#commit(index, new Uint8Array(bytes));
    const known = this.#commands.get(index);
    if (!known || Buffer.compare(known.bytes, bytes) !== 0)
      throw new Violation("one history", `${server} applies another command at ${index} than the other servers`);
    if (known.previous !== lastIndex)
      throw new Violation("one history", `${server} applies ${index} after ${lastIndex}, not after ${known.previous}`);
  }

  /** Replays the log, and compares each state that came from a snapshot with the state at the same index. */
  checkSnapshots(): void {
    const machine = new StateMachine(new Store());
    const endIndex = Math.max(...this.#restored.map(({ index }) => index));
    for (const [index, { bytes }] of this.#commands) {
      if (index > endIndex) return;
      machine.apply(index, bytes);
      const wrong = this.#restored.find((each) => each.index === index && each.hash !== stateHash(machine.store));
      if (wrong) throw new Violation("snapshots", `${wrong.server} has restored a wrong state at index ${index}`);
    }
  }

  #elected(server: string, term: number): void {
    const known = this.#leaders.get(term);
    if (known === server) return;
    if (known !== undefined) throw new Violation("one leader", `${known} and ${server} both lead in term ${term}`);
    this.#leaders.set(term, server);
    this.#world.count("elections");
    this.#world.note(server, `leads in term ${term}`);
  }

  #commit(index: number, bytes: Uint8Array): void {
    this.#commands.set(index, { bytes, previous: this.store.lastIndex });
    const { changes } = this.#machine.apply(index, bytes);
    this.#world.count("log entries");
    this.#world.digest(crc32c(bytes));
    const who = this.#federated ? `${this.#federated.name}-log` : "log";
    this.#world.note(who, `${index} ${changes.command}`, () => describe(this.store, changes));
    if (this.#federated) this.#federated.check(this.store, changes);
    else this.invariants.check(changes);
  }
}

/** The real state machine of a server. It lets `History` check each command before applying it. */
export class CheckedMachine extends StateMachine {
  readonly #server: string;
  readonly #history: History;

  constructor(store: Store, server: string, history: History) {
    super(store);
    this.#server = server;
    this.#history = history;
  }

  override apply(index: number, bytes: Uint8Array): Applied {
    this.#history.applying(this.#server, this.store, index, bytes);
    return super.apply(index, bytes);
  }
}

function describe(store: Store, { rows, allocations }: ChangeSet): string {
  const texts = allocations.map(
    ({ slot, event }) => `${event === "deleted" ? "removed " : ""}${describeAllocation(store, slot)}`,
  );
  return [...new Set([...rows.map((row) => describeRow(store, row)), ...texts])].filter(Boolean).join("; ");
}

function describeRecord(record: RolloutRecord | undefined): string | undefined {
  if (!record) return undefined;
  const { jobId, rollout, claims } = record;
  const parts = rollout?.regions?.map(({ name, isLeaving, status }) => `${isLeaving ? "-" : ""}${name} ${status}`);
  const committed = rollout ? [`v${rollout.version} ${rollout.id.slice(0, 4)} (${parts?.join(", ")})`] : [];
  const claimed = (claims ?? []).map(({ rollout: { version, id } }) => `claim v${version} ${id.slice(0, 4)}`);
  return ["record of", jobId, ...committed, ...claimed].join(" ");
}

function describeRow(store: Store, { table, id, namespace, jobId }: ChangeSet["rows"][number]): string | undefined {
  if (table === "nodes") {
    const node = store.nodes.get(id);
    return node && `${node.name} ${node.status} ${node.schedulingEligibility}`;
  }
  if (table === "jobs") {
    const job = store.job(namespace, id);
    return `job ${id} ${job ? `v${job.version} ×${job.taskGroups?.[0]?.count} ${job.status}` : "removed"}`;
  }
  if (table === "rollouts") return describeRecord(store.rollouts.get(namespace, id));
  if (table === "deployments") return `rollout of ${jobId} ${store.deployments.get(id)?.status ?? "removed"}`;
  const evaluation = table === "evals" ? store.evaluations.get(id) : undefined;
  return evaluation && `evaluation ${id.slice(0, 4)} of ${jobId} (${evaluation.triggeredBy}) ${evaluation.status}`;
}
