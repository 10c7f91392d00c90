import { err, ok, type Result } from "#core/base";
import type { VaultBody } from "#core/leases";

const SECRET_BYTES_PER_TASK_MAX = 64 * 1024 * 1024;
/** The estimated memory overhead of each answer. Counting it also limits the number of small answers. */
const OVERHEAD_BYTES = 1_024;

/** Remembers the last answer to each request of a task in memory, so that the task can restart during an outage. */
export class LastAnswers {
  readonly #answers = new Map<string, { readonly body: VaultBody; readonly bytes: number }>();
  readonly #unused = new Set<string>();
  #bytes = 0;

  get(key: string): VaultBody | undefined {
    return this.#answers.get(key)?.body;
  }

  set(key: string, body: VaultBody, contentBytes: number): Result<void> {
    this.delete(key);
    const bytes = contentBytes + OVERHEAD_BYTES;
    const fits = (): boolean => this.#bytes + bytes <= SECRET_BYTES_PER_TASK_MAX;
    if (!fits()) for (const unused of this.#unused) this.delete(unused);
    if (!fits()) return err("too_large", "the secrets of a task may take at most 64 MiB; read fewer or smaller ones");
    this.#answers.set(key, { body, bytes });
    this.#bytes += bytes;
    return ok(undefined);
  }

  /** Allows an answer to be dropped when its memory is needed for another one. */
  release(key: string): void {
    if (this.#answers.has(key)) this.#unused.add(key);
  }

  delete(key: string): void {
    this.#bytes -= this.#answers.get(key)?.bytes ?? 0;
    this.#answers.delete(key);
    this.#unused.delete(key);
  }
}
