import { createHash } from "node:crypto";
import { failureOf } from "#core/base";
import { events } from "#core/runner";
import type { HookMemory, TaskContext } from "./contract.ts";

/**
 * The leases with which a run has started. They are saved so that the next agent can tell whether a lease has been
 * replaced since then and the task still needs a restart.
 */
export interface StartedLeases {
  readonly runId: string;
  /** The hashes of the leases' ids, each paired with the name of its block. */
  readonly leases: readonly (readonly [string, string])[];
}

/**
 * Restarts one run of a task when the lease of a `secret` block is replaced, because the environment variables of a
 * running process cannot be changed.
 */
export class LeasedBlocks implements Disposable {
  readonly #context: TaskContext;
  readonly #memory: HookMemory<StartedLeases>;
  readonly #first = new Map<string, string>();
  readonly #newest = new Map<string, string>();
  #isOver = false;

  constructor(context: TaskContext, memory: HookMemory<StartedLeases>) {
    this.#context = context;
    this.#memory = memory;
  }

  /** Notes the lease that a block has at first, and each one that replaces it. */
  note(block: string, leaseId: string): void {
    const hash = createHash("sha256").update(leaseId).digest("base64url");
    this.#newest.set(block, hash);
    if (this.#first.has(block)) this.check();
    else this.#first.set(block, hash);
  }

  /** Waits until the task runs, and restarts it if a lease has been replaced since it started. */
  check(): void {
    if (this.#first.size === 0) return;
    this.#restartIfReplaced().catch((thrown: unknown) =>
      this.#context.emit(events.hookFailed(`secrets: ${failureOf(thrown).message}`)),
    );
  }

  [Symbol.dispose](): void {
    this.#isOver = true;
  }

  async #restartIfReplaced(): Promise<void> {
    const { control } = this.#context;
    const runId = await control.running();
    if (runId === undefined || this.#isOver) return;
    const stored = this.#memory.state;
    const started = stored?.runId === runId ? stored : { runId, leases: [...this.#first] };
    if (started !== stored) this.#memory.save(started);
    const [block] = started.leases.find(([name, hash]) => (this.#newest.get(name) ?? hash) !== hash) ?? [];
    if (block === undefined) return;
    this.#isOver = true;
    await control.restart(`Vault: the lease of secret "${block}" was replaced`);
  }
}
