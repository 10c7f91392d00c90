import { compareBytes, crc32c, ok, type Result } from "#core/base";
import { Job } from "#core/model";
import { decodeBinary } from "#core/wire";

/** Copies of shorter jobs cost little beside the other memory of an allocation. */
const SHARED_BYTES_MIN = 8 * 1024;

/**
 * Decodes a large job only once for as long as it is in use. Every message about an allocation contains its job, so each
 * allocation of a node could otherwise end up with its own copy of many megabytes.
 */
export class SharedJobs {
  readonly #byChecksum = new Map<number, WeakRef<Job>>();
  readonly #bytes = new WeakMap<Job, Uint8Array>();

  decode(bytes: Uint8Array): Result<Job> {
    if (bytes.length < SHARED_BYTES_MIN) return decodeBinary(Job, bytes);
    const checksum = crc32c(bytes);
    const known = this.#byChecksum.get(checksum)?.deref();
    if (known && compareBytes(this.#bytes.get(known) as Uint8Array, bytes) === 0) return ok(known);
    const decoded = decodeBinary(Job, bytes);
    if (decoded.ok) this.#remember(checksum, decoded.value, bytes);
    return decoded;
  }

  #remember(checksum: number, job: Job, bytes: Uint8Array): void {
    for (const [other, reference] of this.#byChecksum) if (!reference.deref()) this.#byChecksum.delete(other);
    this.#byChecksum.set(checksum, new WeakRef(job));
    // The bytes are copied, because they may be a part of a much larger buffer.
    this.#bytes.set(job, new Uint8Array(bytes));
  }
}
