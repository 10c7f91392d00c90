import type { NativePorts } from "./followed.ts";

/** After this time, the remaining builds wait for the next turn of the event loop. */
const SLICE_MS = 10;

/** Builds the snapshots of proxies in slices, because one answer of the servers may concern all proxies of a node. */
export class Builds {
  readonly #ports: Pick<NativePorts, "clock" | "timers">;
  readonly #due = new Set<() => void>();
  #isRunning = false;

  constructor(ports: Pick<NativePorts, "clock" | "timers">) {
    this.#ports = ports;
  }

  add(build: () => void): void {
    this.#due.add(build);
    if (!this.#isRunning) queueMicrotask(() => this.#run());
    this.#isRunning = true;
  }

  #run(): void {
    const { clock, timers } = this.#ports;
    const endMs = clock.monotonicMs() + SLICE_MS;
    for (const build of this.#due) {
      if (clock.monotonicMs() >= endMs) return void timers.after(0, () => this.#run());
      this.#due.delete(build);
      build();
    }
    this.#isRunning = false;
  }
}
