import { callerOf, type CallerSocket } from "./connections.ts";
import { FLOOD_EVENT } from "./floods.ts";

interface PausableSocket extends CallerSocket {
  on(event: "close" | typeof FLOOD_EVENT, listener: () => void): unknown;
  isPaused(): boolean;
  pause(): unknown;
  resume(): unknown;
}

/**
 * Pauses the connections of an address that has sent a flood, and resumes one in each turn of the event loop. Node would
 * read all of them in one turn, and even refusing hundreds of floods takes long enough to cause an election. They are not
 * closed, because the address may be that of a load balancer.
 */
export class FloodThrottle {
  readonly #nextTurn: (run: () => void) => void;
  readonly #open = new Map<string, Set<PausableSocket>>();
  readonly #paused = new Set<PausableSocket>();
  #isResuming = false;

  constructor(nextTurn: (run: () => void) => void) {
    this.#nextTurn = nextTurn;
  }

  opened(socket: PausableSocket): void {
    const caller = callerOf(socket);
    const sockets = this.#open.get(caller) ?? new Set();
    this.#open.set(caller, sockets.add(socket));
    socket.on(FLOOD_EVENT, () => this.#pause(sockets));
    socket.on("close", () => {
      this.#paused.delete(socket);
      sockets.delete(socket);
      if (sockets.size === 0) this.#open.delete(caller);
    });
  }

  #pause(sockets: Iterable<PausableSocket>): void {
    for (const socket of sockets) {
      if (socket.isPaused()) continue;
      socket.pause();
      this.#paused.add(socket);
    }
    if (!this.#isResuming) this.#nextTurn(() => this.#resumeNext());
    this.#isResuming = true;
  }

  #resumeNext(): void {
    const [socket] = this.#paused;
    this.#isResuming = socket !== undefined;
    if (socket === undefined) return;
    this.#paused.delete(socket);
    socket.resume();
    this.#nextTurn(() => this.#resumeNext());
  }
}
