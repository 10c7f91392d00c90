import type { Duplex } from "node:stream";
import { type Clock, err, noLeader, ok, type Result, type Timers, Turns } from "#core/base";
import { HeartbeatBundles } from "./heartbeat-bundles.ts";
import { RelayBatches } from "./relay-batches.ts";
import type { RelayKind } from "./relays.ts";

/** The maximum time that a request waits for a leader. */
const HOLD_MAX_MS = 5000;
/** The pause before a leader that could not be reached is tried again. A change of leader ends it early. */
const RETRY_MS = 100;
/** After a change of leader, relays to the former leader stay open this long, so that it can finish its responses. */
const FORMER_LEADER_GRACE_MS = 300;

export interface LeaderRoutePorts {
  /** Whether this server is the only member of its region. */
  readonly isAlone: () => boolean;
  /** Whether this server believes that it leads, and has applied everything from before its term. */
  readonly isLeading: () => boolean;
  /** The RPC address of the leader, if that is another server. */
  readonly otherLeader: () => string | undefined;
  /** Asks a majority whether this server still leads, and waits until everything that is committed has been applied. */
  readonly readIndex: () => Promise<Result<unknown>>;
  readonly openRelay: (address: string, kind: RelayKind, callerAddress: string) => Promise<Result<Duplex>>;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Calls `run` at the end of this turn of the event loop (`setImmediate`). */
  readonly endOfTurn: (run: () => void) => void;
}

/** A relay to the leader, or "here" if a majority has just confirmed that this server leads. */
type Destination = Duplex | "here";

const HERE = ok<Destination>("here");

/** One question to the majority whether this server still leads. */
interface Confirmation {
  readonly answer: Promise<boolean>;
  /** Whether the majority has already confirmed it, and this server knows of no other leader. */
  readonly holds: () => boolean;
}

/** Finds the leader for a request, and holds the request while there is none. */
export class LeaderRoute {
  readonly batches: RelayBatches;
  readonly heartbeats: HeartbeatBundles;
  readonly #ports: LeaderRoutePorts;
  /**
   * Spreads work over several turns of the event loop. A change of leader closes the streams of all nodes, and closing
   * them all at once would block the server.
   */
  readonly #turns: Turns;
  readonly #waiting = new Set<() => void>();
  readonly #termListeners = new Set<() => void>();
  /** The open relays, each with the address of the server at its other end. */
  readonly #relays = new Map<Duplex, string>();
  /** The confirmation that the requests of this turn wait for. It has not been asked for yet. */
  #nextConfirmation: Confirmation | undefined = undefined;

  constructor(ports: LeaderRoutePorts) {
    this.#ports = ports;
    this.batches = new RelayBatches(ports.timers);
    this.heartbeats = new HeartbeatBundles({
      open: () => this.#openHeartbeats(),
      timers: ports.timers,
    });
    this.#turns = new Turns((run) => ports.timers.after(0, run));
  }

  get isAlone(): boolean {
    return this.#ports.isAlone();
  }

  /** Must be called after every change of the leadership. */
  leadershipChanged(): void {
    if (!this.#ports.isLeading() && !this.isAlone) this.#callOnce(this.#termListeners);
    this.#callOnce(this.#waiting);
    if (this.#relays.size > 0) this.#ports.timers.after(FORMER_LEADER_GRACE_MS, () => this.#endOutdatedRelays());
  }

  /** Must be called when a snapshot has replaced the state, which nodes then have to receive again. */
  stateReplaced(): void {
    this.#callOnce(this.#termListeners);
  }

  /** Calls `end` when this server stops leading. The returned function cancels that. */
  atEndOfTerm(end: () => void): () => void {
    this.#termListeners.add(end);
    return () => void this.#termListeners.delete(end);
  }

  /** Succeeds if the state of this server contains every write that was acknowledged before the call. */
  async confirm(): Promise<Result<unknown>> {
    const { isLeading, readIndex } = this.#ports;
    const read = isLeading() ? await readIndex() : undefined;
    return read && isLeading() ? read : noLeader;
  }

  /**
   * Waits for a leader, and returns a relay to it or "here". A failure guarantees that none of the caller's data has
   * reached another server.
   */
  reach(kind: RelayKind, callerAddress: string, isWanted: () => boolean): Promise<Result<Destination>> {
    const endMs = this.#ports.clock.monotonicMs() + HOLD_MAX_MS;
    if (!this.#ports.isLeading() || !isWanted()) return this.#search(kind, callerAddress, isWanted, endMs);
    const { answer } = this.#confirmation();
    return answer.then((leads) => (leads ? HERE : this.#search(kind, callerAddress, isWanted, endMs)));
  }

  /**
   * Begins to confirm the leadership for a request that has arrived but must wait for its turn. If the returned function
   * says true by then, the request does not need `reach`.
   */
  confirmEarly(): (() => boolean) | undefined {
    return this.#ports.isLeading() && !this.isAlone ? this.#confirmation().holds : undefined;
  }

  #confirmation(): Confirmation {
    if (this.#nextConfirmation) return this.#nextConfirmation;
    let isConfirmed = false;
    const answer = this.#confirmAtEndOfTurn();
    void answer.then((leads) => (isConfirmed = leads));
    return (this.#nextConfirmation = { answer, holds: () => isConfirmed && this.#ports.isLeading() });
  }

  /**
   * Confirms the leadership once for all requests of a turn. A later request must not share the result, because another
   * leader could have acknowledged a write between the confirmation and that request.
   */
  #confirmAtEndOfTurn(): Promise<boolean> {
    return new Promise((resolve) => {
      const stopWaiting = this.#atChange(HOLD_MAX_MS, () => resolve(false));
      this.#ports.endOfTurn(() => {
        this.#nextConfirmation = undefined;
        void this.confirm().then((confirmed) => stopWaiting() && resolve(confirmed.ok));
      });
    });
  }

  /** Tries to reach the leader until `endMs`. */
  async #search(
    kind: RelayKind,
    callerAddress: string,
    isWanted: () => boolean,
    endMs: number,
  ): Promise<Result<Destination>> {
    const { clock } = this.#ports;
    let latest: { readonly leader: string | undefined; readonly message: string } | undefined;
    while (isWanted() && clock.monotonicMs() < endMs) {
      const leader = this.#ports.otherLeader();
      const reached = await this.#attempt(kind, callerAddress, endMs - clock.monotonicMs());
      if (reached === undefined) continue;
      if (reached.ok || reached.failure.code === "too_many") return reached;
      latest = { leader, message: reached.failure.message };
      await new Promise<void>((resolve) => void this.#atChange(RETRY_MS, resolve));
    }
    const leader = this.#ports.otherLeader();
    const cause = latest && latest.leader === leader ? ` (${latest.message})` : "";
    const reason =
      leader === undefined
        ? "this server reaches no majority of the servers"
        : `the leader ${leader} does not answer${cause}`;
    return err("no_leader", noLeader.failure.message, {
      hint: `${reason}, so the request had no effect; see \`drover server members\`, or ask another server`,
    });
  }

  /**
   * Tries once to reach the leader. Gives up with undefined when the leader changes or the time is up, because a paused
   * leader would never answer.
   */
  #attempt(kind: RelayKind, callerAddress: string, limitMs: number): Promise<Result<Destination> | undefined> {
    return new Promise((resolve) => {
      const stopWaiting = this.#atChange(limitMs, () => resolve(undefined));
      void this.#destination(kind, callerAddress).then((reached) => {
        if (stopWaiting()) resolve(reached);
        else if (reached.ok && reached.value !== "here") reached.value.destroy();
      });
    });
  }

  async #openHeartbeats(): Promise<Duplex | undefined> {
    const reached = await this.#attempt("heartbeats", "", HOLD_MAX_MS);
    return reached?.ok && reached.value !== "here" ? reached.value : undefined;
  }

  async #destination(kind: RelayKind, callerAddress: string): Promise<Result<Destination>> {
    const address = this.#ports.otherLeader();
    if (address === undefined) {
      const confirmed = await this.confirm();
      return confirmed.ok ? HERE : confirmed;
    }
    const relay = await this.#ports.openRelay(address, kind, callerAddress);
    if (!relay.ok) return relay;
    this.#relays.set(relay.value, address);
    relay.value.once("close", () => this.#relays.delete(relay.value));
    return relay;
  }

  /**
   * Calls `run` at the next change of leadership, or after `limitMs`. The returned function cancels the call, and
   * returns false if it has already happened.
   */
  #atChange(limitMs: number, run: () => void): () => boolean {
    const cancel = (): boolean => {
      timer.cancel();
      return this.#waiting.delete(wake);
    };
    const wake = (): void => {
      cancel();
      run();
    };
    const timer = this.#ports.timers.after(limitMs, wake);
    this.#waiting.add(wake);
    return cancel;
  }

  #endOutdatedRelays(): void {
    const leader = this.#ports.otherLeader();
    for (const [relay, address] of this.#relays) if (address !== leader) this.#turns.add(() => relay.destroy());
  }

  #callOnce(listeners: Set<() => void>): void {
    const current = [...listeners];
    listeners.clear();
    for (const listener of current) this.#turns.add(listener);
  }
}
