import type { Duplex } from "node:stream";
import type { TimerHandle, Timers } from "#core/base";

/**
 * The maximum number of admitted connections that are waiting for their first configuration. Without a limit, Node
 * would handle tens of thousands of ready sockets before it runs any timer.
 */
const ADMISSIONS_MAX = 48;
/**
 * After this time, a connection that is still not configured stops counting towards the limit, so that it does not
 * block others.
 */
const ADMISSION_MS = 1000;

/** A connection that was admitted and has not been configured yet. */
interface Admission {
  readonly timer: TimerHandle;
}

/**
 * Admits a few connections at a time. After a restart, thousands of Envoys may connect at once, and without this queue
 * the process would do nothing else until all of them were served. Data from waiting connections is not read and stays
 * in the kernel.
 */
export class AdmissionQueue {
  readonly #timers: Timers;
  readonly #admissions = new Set<Admission>();
  readonly #waiting: { readonly socket: Duplex; readonly admit: () => void }[] = [];
  /** Admitted connections whose stream has not been opened yet, oldest first. */
  #unclaimed: Admission[] = [];
  #isDue = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  take(socket: Duplex, admit: () => void): void {
    socket.on("error", () => undefined);
    this.#waiting.push({ socket, admit });
    this.#fillSoon();
  }

  /**
   * Call this when a stream is opened, and call the returned function when the stream is configured or has ended. It
   * does not matter on which connection the stream was opened, because each connection has one stream.
   */
  opened(): () => void {
    const admission = this.#unclaimed.shift();
    return () => {
      if (admission) this.#release(admission);
    };
  }

  #fillSoon(): void {
    if (this.#isDue || this.#waiting.length === 0 || this.#admissions.size >= ADMISSIONS_MAX) return;
    this.#isDue = true;
    setImmediate(() => {
      this.#isDue = false;
      this.#fill();
    });
  }

  #fill(): void {
    const next = this.#waiting.splice(0, ADMISSIONS_MAX - this.#admissions.size);
    for (const { socket, admit } of next) {
      if (socket.destroyed) continue;
      const admission: Admission = { timer: this.#timers.after(ADMISSION_MS, () => this.#release(admission)) };
      this.#admissions.add(admission);
      this.#unclaimed.push(admission);
      socket.once("close", () => this.#release(admission));
      admit();
    }
    this.#fillSoon();
  }

  #release(admission: Admission): void {
    if (!this.#admissions.delete(admission)) return;
    admission.timer.cancel();
    this.#unclaimed = this.#unclaimed.filter((other) => other !== admission);
    this.#fillSoon();
  }
}
