/** The frames of HTTP/2 that cost much more to handle than to send. */
type Kind = "streams" | "pieces";
type Counts = Record<Kind, number>;

/** An address may send this many frames in one turn of the event loop, which takes the server about 0.3 s. */
const ADDRESS_STREAMS_MAX = 3000;
const ADDRESS_PIECES_MAX = 100_000;
/**
 * Beyond the limit of its address, a connection may still deliver this many pieces of data. That is more than all open
 * requests of a node, so a node that shares its address with a flood keeps its stream.
 */
const CONNECTION_PIECES_MAX = 96;

const addressMax: Counts = { streams: ADDRESS_STREAMS_MAX, pieces: ADDRESS_PIECES_MAX };
const connectionMax: Counts = { streams: 0, pieces: CONNECTION_PIECES_MAX };

/** Counts the frames of one connection. */
export interface FrameMeter {
  /** Returns false if the frame has exceeded a limit, and the connection has therefore been ended. */
  admit(kind: Kind): boolean;
  /** Stops counting. A server that relays for others sends the frames of thousands of callers from one address. */
  trust(): void;
}

/**
 * Ends connections that flood the server with frames. Node.js handles everything that has arrived on all connections
 * before it runs a timer, and offers no way to pause an HTTP/2 connection. A flood would therefore delay Raft and
 * heartbeats for as long as the sender likes.
 */
export class FrameLimits {
  readonly #byAddress = new Map<string, Counts>();
  #turn = 0;

  /** `end` must stop the frames of the connection at once. */
  connection(address: string, end: () => void): FrameMeter {
    const own = { streams: 0, pieces: 0, turn: this.#turn };
    let isTrusted = false;
    return {
      admit: (kind) => {
        if (isTrusted) return true;
        if (own.turn !== this.#turn) Object.assign(own, { streams: 0, pieces: 0, turn: this.#turn });
        const isOverOwnLimit = ++own[kind] > connectionMax[kind];
        if (++this.#countsOf(address)[kind] <= addressMax[kind] || !isOverOwnLimit) return true;
        end();
        return false;
      },
      trust: () => void (isTrusted = true),
    };
  }

  #countsOf(address: string): Counts {
    const known = this.#byAddress.get(address);
    if (known) return known;
    if (this.#byAddress.size === 0) setImmediate(() => this.#nextTurn());
    const counts = { streams: 0, pieces: 0 };
    this.#byAddress.set(address, counts);
    return counts;
  }

  #nextTurn(): void {
    this.#turn++;
    this.#byAddress.clear();
  }
}
